// A shop in TypeScript that uses a generated client. The guide "Become an SP" shows how to build it.
//
//     node out/shop.js ready.json MSISDN REFERENCE AMOUNT REFUND    makes one sale, and refunds a part of it
//     node out/shop.js ready.json                                   serves `mpss sandbox conformance`

import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { signer } from "./signer";
import * as mpss from "./typescript-client";
import { verifier } from "./verifier";

const [settingsFile, ...sale] = process.argv.slice(2);
const settings = JSON.parse(readFileSync(settingsFile, "utf8"));
const fetchApi: mpss.FetchAPI = (url, init) => fetch(url, { ...init, signal: AbortSignal.timeout(20_000) });
const api = new mpss.SpApi(new mpss.Configuration({ basePath: settings.url, middleware: [signer(settings.key)], fetchApi }));
const verify = verifier(api, settings.webhook_url);

const IN_PROGRESS: mpss.OrderStatus[] = ["awaiting_confirmation", "paying", "paid", "delivering"];
// A real shop keeps these three in its database.
const delivered = new Set<string>();
const cancelled = new Set<string>();
let lastEvent = 0;

async function sell(productId: string, [msisdn, reference, amount, refundAmount]: string[]) {
  const spCreateCharge = { productId, msisdn, amount, reference };
  let order = await send((idempotencyKey) => api.requestCharge({ idempotencyKey, spCreateCharge }));
  // The buyer confirms by SMS, and the webhook arrives.
  while (IN_PROGRESS.includes(order.status)) order = await send(() => api.findOrder({ reference, prefer: "wait=10" }));
  console.log("order:", order.reference, order.amount, order.status);
  if (order.status !== "delivered") return;

  const refundOrder = { amount: refundAmount, reason: "缺货" };
  const refund = await send((idempotencyKey) => api.refundOrder({ id: order.orderId, idempotencyKey, refundOrder }));
  console.log("refund:", refund.amount, refund.status);
  for (const event of await readEvents()) if (event.reference === reference) console.log("event:", reference, event.kind);
}

/** Repeats a request with one idempotency key until its outcome is known. A real shop stores the key first. */
async function send<T>(request: (idempotencyKey: string) => Promise<T>): Promise<T> {
  const key = randomUUID();
  while (true) {
    try {
      return await request(key);
    } catch (error) {
      if (error instanceof mpss.RequiredError) throw error;
      const response = error instanceof mpss.ResponseError ? error.response : undefined;
      if (response && ![429, 503, 504].includes(response.status)) throw new Error(await response.text());
      console.error("retrying:", response?.status ?? error);
      await sleep(1000 * Number(response?.headers.get("retry-after") ?? 1));
    }
  }
}

/** Returns the events since the last call. */
async function readEvents() {
  const all: mpss.SpEvent[] = [];
  while (true) {
    const { events } = await send(() => api.readEvents({ after: lastEvent }));
    if (events.length === 0) return all;
    all.push(...events);
    lastEvent = events[events.length - 1].number;
  }
}

/** A repeated webhook has no effect, and gets the same result. */
function processWebhook({ orderId, kind, reference, amount }: mpss.Webhook): mpss.WebhookResult {
  if (!cancelled.has(orderId) && (kind === "cancel" || (kind === "deliver" && !delivered.has(orderId)))) {
    (kind === "cancel" ? cancelled : delivered).add(orderId);
    // Deliver or cancel here.
    console.log("webhook:", reference, amount, kind);
  }
  return { orderId, result: kind === "cancel" || delivered.has(orderId) ? "accepted" : "refused" };
}

/** Only for `mpss sandbox conformance`, which names the request to send. It has no authentication. */
async function runTask(task: Record<string, string>) {
  const order = { id: task.order_id, refundOrder: { amount: task.amount, reason: "缺货" }, spReverseOrder: { reason: "缺货" } };
  switch (task.task) {
    case "charge": return send((idempotencyKey) => api.requestCharge({ idempotencyKey, spCreateCharge: mpss.SpCreateChargeFromJSON(task) }));
    case "refund": return send((idempotencyKey) => api.refundOrder({ idempotencyKey, ...order }));
    case "reversal": return send((idempotencyKey) => api.reverseOrder({ idempotencyKey, ...order }));
    case "read_events": return readEvents();
  }
}

async function receive(request: IncomingMessage): Promise<[status: number, body: object]> {
  const body = await buffer(request);
  if (request.url === "/driver" && sale.length === 0) {
    runTask(JSON.parse(body.toString())).catch(console.error);
    return [202, {}];
  }
  try {
    await verify(request.headers, body);
  } catch (error) {
    console.error(`webhook rejected: ${error}`);
    return [401, {}];
  }
  const results = mpss.WebhookBatchFromJSON(JSON.parse(body.toString())).webhooks.map(processWebhook);
  return [200, mpss.WebhookResultsToJSON({ results })];
}

const address = new URL(settings.webhook_url);
const server = createServer(async (request, response) => {
  const [status, body] = await receive(request).catch((error) => [500, { error: String(error) }] as const);
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
});
server.listen(Number(address.port), address.hostname, () => {
  if (sale.length === 0) return;
  sell(settings.open_amount_product_id, sale).then(() => process.exit(0), (error) => {
    console.error(error.message);
    process.exit(1);
  });
});
