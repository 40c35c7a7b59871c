// A test SMSC with handsets: SMPP 3.4 by the npm package `smpp`.
//
//   node smsc.js SYSTEM_ID PASSWORD SOURCE    prints {"smpp": port, "control": port} in one line
//
// Control API: PUT /faults sets the fault profile, POST /inbound sends an SMS from a subscriber, and GET /state returns the counters
// and handsets. Random choices use a fixed seed.
'use strict';

const http = require('http');
const smpp = require('smpp');

const [systemId, password, source] = process.argv.slice(2);
const COUNTRY = '86';

// Probabilities from 0 to 1, and times in ms.
const faults = {
  lostBefore: 0,
  lostAfter: 0,
  throttled: 0,
  refused: 0,
  slow: 0,
  repeated: 0,
  dropEveryMs: 0,
  deliverMs: 150,
  slowMs: 60000,
  againMs: 1000,
};

// Numbers whose handsets accept no SMS, with the state and error code of their receipts.
const failing = new Map();

const messages = new Map(); // by id
const handsets = new Map(); // by number: the SMS received, in order
const inbound = []; // SMS from subscribers
const counts = {
  submitted: 0, accepted: 0, lostBefore: 0, lostAfter: 0, throttled: 0, dropped: 0, binds: 0, wrongBinds: 0,
  receipts: 0, receiptsAgain: 0, cancels: 0, cancelled: 0, queries: 0, inboundAgain: 0, boundAtOnceMax: 0,
};
const sources = new Set();

let state = 20261127;
function chance(share) {
  // xorshift32, so that every run has the same sequence.
  state ^= state << 13; state ^= state >>> 17; state ^= state << 5;
  return (state >>> 0) / 4294967296 < share;
}

let bound = [];
// Ids start high, as at a long-running SMSC, so that no decimal id equals the hexadecimal form of another.
const FIRST_ID = 0x30000000;
let lastId = FIRST_ID;

function bare(number) {
  return number.startsWith(COUNTRY) && number.length === 13 ? number.slice(2) : number;
}

function stamp(at) {
  const two = (value) => String(value).padStart(2, '0');
  return two(at.getFullYear() % 100) + two(at.getMonth() + 1) + two(at.getDate()) + two(at.getHours()) + two(at.getMinutes());
}

// Sends a deliver_sm to the ESME until it is acknowledged. Sometimes sends it again afterwards.
function deliver(pdu, done) {
  const session = bound[bound.length - 1];
  const again = (ms) => setTimeout(() => deliver(pdu, done), ms);
  if (!session) return void again(faults.againMs);
  let acknowledged = false;
  const timer = setTimeout(() => { if (!acknowledged) { acknowledged = true; done(true); deliver(pdu, done); } }, 4 * faults.againMs);
  const sent = session.deliver_sm({ ...pdu }, (reply) => {
    if (acknowledged) return;
    acknowledged = true;
    clearTimeout(timer);
    if (reply.command_status !== smpp.ESME_ROK) return void again(faults.againMs);
    if (chance(faults.repeated)) {
      // Simulates a lost acknowledgement.
      done(true);
      return void again(faults.againMs / 2);
    }
    done(false);
  });
  if (!sent && !acknowledged) { acknowledged = true; clearTimeout(timer); again(faults.againMs); }
}

function receipt(message) {
  const stat = { DELIVERED: 'DELIVRD', UNDELIVERABLE: 'UNDELIV', EXPIRED: 'EXPIRED', DELETED: 'DELETED' }[message.state];
  // Many SMSCs return a hexadecimal id in the response and a decimal one in the receipt.
  const id = message.number % 5 === 0 ? String(message.number) : message.id;
  const text = `id:${id} sub:001 dlvrd:${message.state === 'DELIVERED' ? '001' : '000'} ` +
    `submit date:${stamp(message.at)} done date:${stamp(new Date())} stat:${stat} err:${message.error || '000'} text:`;
  const pdu = { source_addr: message.to, destination_addr: message.from, esm_class: 4, short_message: text };
  // Some SMSCs report the state only in the text, others also in TLVs. Some echo the message reference.
  if (message.number % 2 === 0) {
    pdu.receipted_message_id = id;
    pdu.message_state = smpp.MESSAGE_STATE[message.state];
  }
  if (message.number % 3 === 0 && message.reference !== undefined) pdu.user_message_reference = message.reference;
  counts.receipts += 1;
  deliver(pdu, (again) => { if (again) counts.receiptsAgain += 1; });
}

function arrive(message) {
  if (message.state !== 'ENROUTE') return;
  const number = bare(message.to);
  const fails = failing.get(number);
  if (fails) {
    message.state = fails.state;
    message.error = fails.error;
  } else {
    message.state = 'DELIVERED';
    if (!handsets.has(number)) handsets.set(number, []);
    const part = message.udh && { reference: message.udh[2], of: message.udh[3], at: message.udh[4] };
    handsets.get(number).push({ id: message.id, text: message.text, part, coding: message.coding });
  }
  receipt(message);
}

function accept(pdu) {
  lastId += 1;
  counts.accepted += 1;
  const id = lastId.toString(16).padStart(8, '0');
  const body = pdu.short_message;
  const udh = body.udh && body.udh.find((element) => element[0] === 0);
  const message = {
    id, number: lastId, from: pdu.source_addr, to: pdu.destination_addr, text: body.message, udh: udh && [...udh],
    coding: pdu.data_coding, state: 'ENROUTE', at: new Date(), registeredDelivery: pdu.registered_delivery,
    reference: pdu.user_message_reference, validityHours: pdu.validity_period && Math.round((pdu.validity_period - Date.now()) / 3600000),
  };
  messages.set(id, message);
  sources.add(message.from);
  setTimeout(() => arrive(message), chance(faults.slow) ? faults.slowMs : faults.deliverMs * (0.5 + (lastId % 7) / 7));
  return id;
}

function submit(session, pdu) {
  counts.submitted += 1;
  if (chance(faults.throttled)) {
    counts.throttled += 1;
    return void session.send(pdu.response({ command_status: smpp.ESME_RTHROTTLED }));
  }
  if (chance(faults.lostBefore)) {
    counts.lostBefore += 1;
    return;
  }
  const id = accept(pdu);
  if (chance(faults.lostAfter)) {
    counts.lostAfter += 1;
    return;
  }
  setTimeout(() => session.send(pdu.response({ message_id: id })), lastId % 4 === 0 ? 2 * faults.deliverMs : 5);
}

function cancel(session, pdu) {
  counts.cancels += 1;
  const matching = [...messages.values()].filter((message) => message.state === 'ENROUTE' &&
    (pdu.message_id ? message.id === pdu.message_id
      : message.from === pdu.source_addr && message.to === pdu.destination_addr));
  for (const message of matching) {
    counts.cancelled += 1;
    message.state = 'DELETED';
    receipt(message);
  }
  session.send(pdu.response({ command_status: matching.length ? smpp.ESME_ROK : smpp.ESME_RCANCELFAIL }));
}

function query(session, pdu) {
  counts.queries += 1;
  const message = messages.get(pdu.message_id);
  if (!message) return void session.send(pdu.response({ command_status: smpp.ESME_RINVMSGID }));
  session.send(pdu.response({ message_id: message.id, final_date: '', error_code: 0, message_state: smpp.MESSAGE_STATE[message.state] }));
}

const server = smpp.createServer({}, (session) => {
  let isBound = false;
  const gone = () => { bound = bound.filter((one) => one !== session); };
  session.on('error', gone);
  session.on('close', gone);
  session.on('bind_transceiver', (pdu) => {
    if (pdu.system_id !== systemId || pdu.password !== password) {
      counts.wrongBinds += 1;
      session.send(pdu.response({ command_status: smpp.ESME_RBINDFAIL }));
      return void session.close();
    }
    counts.binds += 1;
    isBound = true;
    bound.push(session);
    counts.boundAtOnceMax = Math.max(counts.boundAtOnceMax, bound.length);
    session.send(pdu.response({ system_id: 'smsc' }));
  });
  session.on('enquire_link', (pdu) => session.send(pdu.response()));
  session.on('unbind', (pdu) => { session.send(pdu.response()); session.close(); });
  const whenBound = (handler) => (pdu) => {
    if (isBound) handler(session, pdu);
    else session.send(pdu.response({ command_status: smpp.ESME_RINVBNDSTS }));
  };
  session.on('submit_sm', whenBound(submit));
  session.on('cancel_sm', whenBound(cancel));
  session.on('query_sm', whenBound(query));
});
server.on('error', (error) => { console.error(error); process.exit(1); });

let dropAt = 0;
setInterval(() => {
  if (!faults.dropEveryMs) { dropAt = 0; return; }
  const now = Date.now();
  if (!dropAt) dropAt = now + faults.dropEveryMs;
  if (now >= dropAt) {
    dropAt = now + faults.dropEveryMs;
    for (const session of [...bound]) { counts.dropped += 1; session.destroy(); }
  }
}, 100);

function snapshot() {
  const states = {};
  const undelivered = [];
  for (const message of messages.values()) {
    states[message.state] = (states[message.state] || 0) + 1;
    if (message.state !== 'DELIVERED') undelivered.push({ id: message.id, to: bare(message.to), state: message.state, error: message.error });
  }
  return {
    counts, states, undelivered, bound: bound.length, sources: [...sources], inbound: inbound.length,
    mayRedeliver: inbound.filter((one) => !one.settled).map((one) => one.from),
    inboundPending: inbound.filter((one) => !one.done).length, handsets: Object.fromEntries(handsets),
    withoutReceiptRequest: [...messages.values()].filter((message) => message.registeredDelivery !== 1).length,
    validityHours: [...new Set([...messages.values()].map((message) => message.validityHours))],
  };
}

function receiveInbound(one) {
  const entry = { ...one, done: false };
  inbound.push(entry);
  const pdu = { source_addr: COUNTRY + one.from, destination_addr: source, esm_class: 0, short_message: one.text };
  // ASCII text uses the default alphabet, other text UCS2.
  pdu.data_coding = /^[\x20-\x7e]*$/.test(one.text) ? 0 : 8;
  deliver(pdu, (again) => { entry.done = true; entry.settled = !again; if (again) counts.inboundAgain += 1; });
}

const control = http.createServer((request, response) => {
  const chunks = [];
  request.on('data', (chunk) => chunks.push(chunk));
  request.on('end', () => {
    const body = chunks.length ? JSON.parse(Buffer.concat(chunks).toString('utf8')) : undefined;
    let reply = {};
    if (request.method === 'GET' && request.url === '/state') reply = snapshot();
    else if (request.method === 'PUT' && request.url === '/faults') reply = Object.assign(faults, body);
    else if (request.method === 'PUT' && request.url === '/failing') failing.set(body.number, body);
    else if (request.method === 'POST' && request.url === '/inbound') receiveInbound(body);
    else response.statusCode = 404;
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify(reply));
  });
});

server.listen(0, '127.0.0.1', () => {
  control.listen(0, '127.0.0.1', () => {
    console.log(JSON.stringify({ smpp: server.address().port, control: control.address().port }));
  });
});
