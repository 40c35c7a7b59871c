// A shop in Java 17 that uses a generated client. The guide "Become an SP" shows how to build it.
//
//     java Shop ready.json MSISDN REFERENCE AMOUNT REFUND    makes one sale, and refunds a part of it
//     java Shop ready.json                                   serves `mpss sandbox conformance`

import com.fasterxml.jackson.databind.*;
import com.sun.net.httpserver.*;
import java.io.*;
import java.net.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Executors;
import org.openapitools.client.*;
import org.openapitools.client.api.SpApi;
import org.openapitools.client.model.*;

class Shop {
    static final ObjectMapper JSON = ApiClient.createDefaultObjectMapper();
    static final Set<OrderStatus> IN_PROGRESS =
        Set.of(OrderStatus.AWAITING_CONFIRMATION, OrderStatus.PAYING, OrderStatus.PAID, OrderStatus.DELIVERING);
    // A real shop keeps these three in its database.
    static final Set<String> DELIVERED = new HashSet<>();
    static final Set<String> CANCELLED = new HashSet<>();
    static long lastEvent = 0;
    static SpApi api;
    static Verifier verifier;

    public static void main(String[] arguments) throws Exception {
        JsonNode settings = JSON.readTree(new File(arguments[0]));
        JsonNode key = settings.get("key");
        var signer = new Signer(key.get("key_id").asText(), key.get("algorithm").asText(), key.get("secret").asText());
        var client = new ApiClient().setRequestInterceptor(signer::sign).setReadTimeout(Duration.ofSeconds(20));
        client.updateBaseUri(settings.get("url").asText());
        api = new SpApi(client);

        URI webhookUrl = URI.create(settings.get("webhook_url").asText());
        verifier = new Verifier(api, webhookUrl.toString());
        HttpServer server = HttpServer.create(new InetSocketAddress(webhookUrl.getHost(), webhookUrl.getPort()), 0);
        server.setExecutor(Executors.newCachedThreadPool());
        server.createContext(webhookUrl.getPath(), Shop::receiveWebhooks);
        server.start();
        if (arguments.length == 1) {
            server.createContext("/driver", Shop::receiveTask);
            return;
        }
        try {
            sell(settings.get("open_amount_product_id").asText(), arguments[1], arguments[2], arguments[3], arguments[4]);
        } catch (ApiException error) {
            System.err.println(error.getMessage());
            System.exit(1);
        }
        System.exit(0);
    }

    static void sell(String product, String msisdn, String reference, String amount, String refundAmount) throws Exception {
        var charge = new SpCreateCharge().productId(product).msisdn(msisdn).amount(amount).reference(reference);
        SpOrder order = send(key -> api.requestCharge(key, charge));
        // The buyer confirms by SMS, and the webhook arrives.
        while (IN_PROGRESS.contains(order.getStatus())) order = send(key -> api.findOrder(reference, "wait=10"));
        System.out.println("order: " + order.getReference() + " " + order.getAmount() + " " + order.getStatus());
        if (order.getStatus() != OrderStatus.DELIVERED) return;

        String id = order.getOrderId();
        SpRefund refund = send(key -> api.refundOrder(id, key, new RefundOrder().amount(refundAmount).reason("缺货")));
        System.out.println("refund: " + refund.getAmount() + " " + refund.getStatus());
        for (SpEvent event : readEvents())
            if (reference.equals(event.getReference())) System.out.println("event: " + reference + " " + event.getKind());
    }

    interface Request<T> {
        T send(String idempotencyKey) throws ApiException;
    }

    /** Repeats a request with one idempotency key until its outcome is known. A real shop stores the key first. */
    static <T> T send(Request<T> request) throws ApiException, InterruptedException {
        String key = UUID.randomUUID().toString();
        while (true) {
            try {
                return request.send(key);
            } catch (ApiException error) {
                // The code is 0 if no response has arrived.
                if (!Set.of(0, 429, 503, 504).contains(error.getCode())) throw error;
                System.err.println("retrying: " + error.getMessage());
                var headers = error.getResponseHeaders();
                Thread.sleep(1000 * (headers == null ? 1 : headers.firstValueAsLong("Retry-After").orElse(1)));
            }
        }
    }

    /** Returns the events since the last call. */
    static List<SpEvent> readEvents() throws ApiException, InterruptedException {
        var events = new ArrayList<SpEvent>();
        while (events.addAll(send(key -> api.readEvents(lastEvent, null, null)).getEvents()))
            lastEvent = events.get(events.size() - 1).getNumber();
        return events;
    }

    static void receiveWebhooks(HttpExchange exchange) throws IOException {
        byte[] body = exchange.getRequestBody().readAllBytes();
        try {
            verifier.verify(exchange.getRequestHeaders()::getFirst, body);
        } catch (Exception error) {
            System.err.println("webhook rejected: " + error);
            respond(exchange, 401, Map.of());
            return;
        }
        var results = JSON.readValue(body, WebhookBatch.class).getWebhooks().stream().map(Shop::process).toList();
        respond(exchange, 200, new WebhookResults().results(results));
    }

    /** A repeated webhook has no effect, and gets the same result. */
    static synchronized WebhookResult process(Webhook webhook) {
        String order = webhook.getOrderId();
        boolean cancels = webhook.getKind() == WebhookEvent.CANCEL;
        boolean delivers = webhook.getKind() == WebhookEvent.DELIVER && !CANCELLED.contains(order);
        if (cancels && CANCELLED.add(order) || delivers && DELIVERED.add(order)) {
            // Deliver or cancel here.
            System.out.println("webhook: " + webhook.getReference() + " " + webhook.getAmount() + " " + webhook.getKind());
        }
        return new WebhookResult().orderId(order).result(cancels || DELIVERED.contains(order) ? DeliveryResult.ACCEPTED : DeliveryResult.REFUSED);
    }

    /** Only for `mpss sandbox conformance`, which names the request to send. It has no authentication. */
    static void receiveTask(HttpExchange exchange) throws IOException {
        JsonNode task = JSON.readTree(exchange.getRequestBody());
        respond(exchange, 202, Map.of());
        String order = task.path("order_id").asText();
        try {
            switch (task.get("task").asText()) {
                case "charge" -> send(key -> api.requestCharge(key, JSON.convertValue(task, SpCreateCharge.class)));
                case "refund" -> send(key -> api.refundOrder(order, key, new RefundOrder().amount(task.get("amount").asText()).reason("缺货")));
                case "reversal" -> send(key -> api.reverseOrder(order, key, new SpReverseOrder().reason("缺货")));
                case "read_events" -> readEvents();
            }
        } catch (Exception error) {
            error.printStackTrace();
        }
    }

    static void respond(HttpExchange exchange, int status, Object body) throws IOException {
        byte[] json = JSON.writeValueAsBytes(body);
        exchange.getResponseHeaders().set("Content-Type", "application/json");
        exchange.sendResponseHeaders(status, json.length);
        try (var out = exchange.getResponseBody()) {
            out.write(json);
        }
    }
}
