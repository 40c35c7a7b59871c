// A test ISAG with handsets: SOAP 1.1 by the npm package `soap`, built from the WSDL that the nodes serve.
//
//   node isag.js NUMBER SECRET    prints {"sms": port, "control": port} in one line
//
// Control API: PUT /nodes {"urls": [...]} loads the WSDL, PUT /faults sets the fault profile, POST /inbound sends an SMS from a
// subscriber, and GET /state returns the counters and handsets. Random choices use a fixed seed.
'use strict';

const crypto = require('crypto');
const http = require('http');
const soap = require('soap');

const [number, secret] = process.argv.slice(2);
const CTCC_COMMON = 'http://www.chinatelecom.com.cn/schema/ctcc/common/v2_1';

// Probabilities from 0 to 1, and times in ms.
const faults = { lostBefore: 0, lostAfter: 0, busy: 0, repeated: 0, off: 0, silent: 0, deliverMs: 150, offMs: 7000, againMs: 700 };

const failing = new Set(); // numbers whose handsets accept no SMS
const messages = new Map(); // by correlator
const requests = new Map(); // the same, by request identifier
const handsets = new Map(); // by number: the SMS received, in order
const inbound = []; // SMS from subscribers
const counts = {
  submitted: 0, accepted: 0, known: 0, lostBefore: 0, lostAfter: 0, busy: 0, refused: 0, wrongHeaders: 0,
  receipts: 0, receiptsAgain: 0, inboundAgain: 0, queries: 0,
};

let state = 20261128;
function chance(share) {
  // xorshift32, so that every run has the same sequence.
  state ^= state << 13; state ^= state >>> 17; state ^= state << 5;
  return (state >>> 0) / 4294967296 < share;
}

const md5 = (text) => crypto.createHash('md5').update(text).digest('hex').toUpperCase();
const bare = (address) => address.replace(/^tel:/, '').replace(/^\+?86/, '');

let nodes = []; // a SmsNotification client for each node
let turn = 0;
let transaction = 0;

// Sends a notification to each node in turn, from `first`, until one accepts it. Sometimes sends it again afterwards.
async function notify(operation, body, first, done) {
  transaction += 1;
  const id = `isag-${transaction}`;
  let at = first;
  for (;;) {
    const client = nodes[at % nodes.length];
    client.clearSoapHeaders();
    const header = { spRevId: number, spRevpassword: md5(number + secret + id), spId: number, transactionId: id };
    client.addSoapHeader({ NotifySOAPHeader: header }, '', 'h', CTCC_COMMON);
    try {
      await client[`${operation}Async`](body, { timeout: 8000 });
      if (!chance(faults.repeated)) return;
      done(true);
    } catch (error) {
      // Refused or timed out: try the next node.
      at += 1;
    }
    await new Promise((resolve) => setTimeout(resolve, faults.againMs));
  }
}

function receipt(text) {
  if (text.isSilent) return; // No receipt: the node must query the status.
  counts.receipts += 1;
  const about = { address: `tel:${text.to}`, deliveryStatus: text.state };
  const first = Math.max(0, nodes.findIndex((client) => client.endpointUrl === text.endpoint));
  notify('notifySmsDeliveryReceipt', { correlator: text.correlator, deliveryStatus: about }, first, () => { counts.receiptsAgain += 1; })
    .catch((error) => { console.error(error); process.exit(1); });
}

function arrive(text) {
  text.state = failing.has(text.to) ? 'DeliveryImpossible' : 'DeliveredToTerminal';
  if (!failing.has(text.to)) {
    if (!handsets.has(text.to)) handsets.set(text.to, []);
    handsets.get(text.to).push({ id: text.id, correlator: text.correlator, text: text.content });
  }
  receipt(text);
}

function fault(code, text, variables) {
  return { Fault: {
    faultcode: code, faultstring: text, statusCode: 500,
    detail: { ServiceException: { messageId: code, text, variables } },
  } };
}

const list = (value) => (value === undefined ? [] : Array.isArray(value) ? value : [value]);

function sendSms(request, callback, headers) {
  counts.submitted += 1;
  const header = (headers && headers.RequestSOAPHeader) || {};
  if (header.spId !== number || header.spPassword !== md5(number + secret + header.timeStamp)) {
    counts.wrongHeaders += 1;
    throw fault('POL0001', 'A policy error occurred. Error code is not_authenticated', 'not_authenticated');
  }
  if (chance(faults.busy)) {
    counts.busy += 1;
    throw fault('SVC1000', 'No resources');
  }
  if (chance(faults.lostBefore)) {
    counts.lostBefore += 1;
    return; // No response is ever sent.
  }
  const { correlator, endpoint, interfaceName } = request.receiptRequest;
  const to = list(request.addresses).map((address) => bare(typeof address === 'object' ? address.$value : address));
  if (to.length !== 1 || !/^1[0-9]{10}$/.test(to[0]) || interfaceName !== 'SmsNotification') {
    counts.refused += 1;
    throw fault('SVC0004', 'No valid addresses provided in message part addresses', 'addresses');
  }
  if (messages.has(correlator)) {
    counts.known += 1;
    // The caller never received the request identifier and cannot query the status, so it needs a receipt.
    const known = messages.get(correlator);
    if (known.isSilent) {
      known.isSilent = false;
      if (known.state !== 'MessageWaiting') receipt(known);
    }
    throw fault('SVC0005', `Correlator ${correlator} specified in message part receiptRequest is a duplicate`, correlator);
  }
  counts.accepted += 1;
  const text = {
    id: crypto.createHash('sha1').update(`${counts.accepted}`).digest('hex').slice(0, 20),
    correlator, endpoint, to: to[0], content: request.message, state: 'MessageWaiting', from: request.senderName,
  };
  const lost = chance(faults.lostAfter);
  text.isSilent = !lost && chance(faults.silent);
  messages.set(correlator, text);
  requests.set(text.id, text);
  // Some handsets are off, so that no early receipt makes up for the lost response.
  const isOff = lost && chance(faults.off);
  setTimeout(() => arrive(text), isOff ? faults.offMs : faults.deliverMs * (0.5 + (counts.accepted % 7) / 7));
  if (lost) {
    counts.lostAfter += 1;
    return;
  }
  setTimeout(() => callback({ result: text.id }), counts.accepted % 4 === 0 ? 2 * faults.deliverMs : 5);
}

function getSmsDeliveryStatus(request) {
  counts.queries += 1;
  const text = requests.get(request.requestIdentifier);
  if (!text) throw fault('SVC0002', 'Invalid input value for message part requestIdentifier', 'requestIdentifier');
  return { result: [{ address: `tel:${text.to}`, deliveryStatus: text.state }] };
}

const server = http.createServer((request, response) => { response.statusCode = 404; response.end(); });
// Requests without a response stay open until the client times out.
server.requestTimeout = 0;

async function loadWsdl(urls) {
  nodes = await Promise.all(urls.map(async (url) => {
    const at = `${url}/isag/services/SmsNotification`;
    const client = await soap.createClientAsync(`${at}?wsdl&names=ctcc`, { endpoint: at });
    client.endpointUrl = at;
    return client;
  }));
  const wsdlUrl = `${urls[0]}/isag/services/SendSms?wsdl&names=ctcc`;
  const xml = await (await fetch(wsdlUrl)).text();
  const services = { SendSmsService: { SendSms: { sendSms, getSmsDeliveryStatus } } };
  await new Promise((resolve, reject) => {
    const served = soap.listen(server, {
      path: '/SendSms', services, xml, uri: wsdlUrl, callback: (error) => (error ? reject(error) : resolve()),
    });
    served.on('error', reject);
  });
}

function snapshot() {
  const states = {};
  for (const text of messages.values()) states[text.state] = (states[text.state] || 0) + 1;
  return {
    counts, states, inbound: inbound.length, inboundPending: inbound.filter((one) => !one.done).length,
    handsets: Object.fromEntries(handsets), senders: [...new Set([...messages.values()].map((text) => text.from))],
    endpoints: [...new Set([...messages.values()].map((text) => text.endpoint))],
  };
}

function receiveInbound(one) {
  const entry = { ...one, done: false };
  inbound.push(entry);
  turn += 1;
  const message = { message: one.text, senderAddress: `tel:86${one.from}`, smsServiceActivationNumber: 'tel:11888' };
  notify('notifySmsReception', { registrationIdentifier: 'mpss', message }, turn, () => { counts.inboundAgain += 1; })
    .then(() => { entry.done = true; })
    .catch((error) => { console.error(error); process.exit(1); });
}

const control = http.createServer((request, response) => {
  const chunks = [];
  request.on('data', (chunk) => chunks.push(chunk));
  request.on('end', async () => {
    const body = chunks.length ? JSON.parse(Buffer.concat(chunks).toString('utf8')) : undefined;
    let result = {};
    try {
      if (request.method === 'GET' && request.url === '/state') result = snapshot();
      else if (request.method === 'PUT' && request.url === '/nodes') await loadWsdl(body.urls);
      else if (request.method === 'PUT' && request.url === '/faults') result = Object.assign(faults, body);
      else if (request.method === 'PUT' && request.url === '/failing') failing.add(body.number);
      else if (request.method === 'POST' && request.url === '/inbound') receiveInbound(body);
      else response.statusCode = 404;
    } catch (error) {
      response.statusCode = 500;
      result = { error: String(error && error.stack) };
    }
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify(result));
  });
});

server.listen(0, '127.0.0.1', () => {
  control.listen(0, '127.0.0.1', () => {
    console.log(JSON.stringify({ sms: server.address().port, control: control.address().port }));
  });
});
