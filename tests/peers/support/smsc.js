// A test SMSC with handsets: SMPP 3.4 (smsc_smpp.js) or SMGP 3.0.3 (smsc_smgp.js).
//
//   node smsc.js smpp|smgp SYSTEM_ID PASSWORD SOURCE    prints {"smsc": port, "control": port} in one line
//
// Control API: PUT /faults sets the fault profile, POST /inbound sends an SMS from a subscriber, and GET /state returns the counters
// and handsets. Random choices use a fixed seed.
'use strict';

const http = require('http');

const [protocolName, systemId, password, source] = process.argv.slice(2);
const protocol = require(`./smsc_${protocolName}.js`);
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
const violations = []; // rules of the protocol that the client has broken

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

// Sends a receipt or an inbound SMS until it is acknowledged. Sometimes sends it again afterwards.
function deliver(pdu, done) {
  const session = bound[bound.length - 1];
  const again = (ms) => setTimeout(() => deliver(pdu, done), ms);
  if (!session) return void again(faults.againMs);
  let acknowledged = false;
  const timer = setTimeout(() => { if (!acknowledged) { acknowledged = true; done(true); deliver(pdu, done); } }, 4 * faults.againMs);
  const sent = session.deliver(pdu, (isRecorded) => {
    if (acknowledged) return;
    acknowledged = true;
    clearTimeout(timer);
    if (!isRecorded) return void again(faults.againMs);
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
  counts.receipts += 1;
  deliver(protocol.receipt(message, stat), (again) => { if (again) counts.receiptsAgain += 1; });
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
    handsets.get(number).push({ id: message.id, text: message.text, part: message.part, coding: message.coding, unanswered: message.unanswered });
  }
  receipt(message);
}

function accept(submitted) {
  lastId += 1;
  counts.accepted += 1;
  const id = protocol.idOf(lastId);
  const message = { ...submitted, id, number: lastId, state: 'ENROUTE', at: new Date() };
  messages.set(id, message);
  sources.add(message.from);
  setTimeout(() => arrive(message), chance(faults.slow) ? faults.slowMs : faults.deliverMs * (0.5 + (lastId % 7) / 7));
  return id;
}

// Calls `respond` with the message's id, or without one if the SMSC is busy.
function submit(submitted, respond) {
  counts.submitted += 1;
  if (chance(faults.throttled)) {
    counts.throttled += 1;
    return void respond();
  }
  if (chance(faults.lostBefore)) {
    counts.lostBefore += 1;
    return;
  }
  const id = accept(submitted);
  if (chance(faults.lostAfter)) {
    counts.lostAfter += 1;
    messages.get(id).unanswered = true;
    return;
  }
  setTimeout(() => respond(id), lastId % 4 === 0 ? 2 * faults.deliverMs : 5);
}

// Opens a session if the name is ours and `hasSecret` accepts our password.
function logIn(session, name, hasSecret) {
  if (name !== systemId || !hasSecret(password)) {
    counts.wrongBinds += 1;
    return false;
  }
  counts.binds += 1;
  bound.push(session);
  counts.boundAtOnceMax = Math.max(counts.boundAtOnceMax, bound.length);
  return true;
}

function logOut(session) {
  bound = bound.filter((one) => one !== session);
}

const server = protocol.createServer({ password, counts, messages, violations, logIn, logOut, submit, receipt });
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
    counts, states, undelivered, violations, bound: bound.length, sources: [...sources], inbound: inbound.length,
    mayRedeliver: inbound.filter((one) => !one.settled).map((one) => one.from),
    inboundPending: inbound.filter((one) => !one.done).length, handsets: Object.fromEntries(handsets),
    withoutReceiptRequest: [...messages.values()].filter((message) => message.registeredDelivery !== 1).length,
    validityHours: [...new Set([...messages.values()].map((message) => message.validityHours))],
  };
}

// Sends the segments of a long SMS, each after the acknowledgement of the one before.
function deliverSegments(entry, texts, at = 1) {
  const header = Buffer.from([5, 0, 3, inbound.indexOf(entry) % 256, texts.length, at]);
  const bytes = Buffer.concat([header, Buffer.from(texts[at - 1], 'utf16le').swap16()]);
  deliver(protocol.segment(entry.from, source, bytes, texts.length, at), (again) => {
    if (again) return;
    if (at < texts.length) deliverSegments(entry, texts, at + 1);
    else entry.done = entry.settled = true;
  });
}

function receiveInbound(one) {
  const entry = { ...one, done: false };
  inbound.push(entry);
  if (one.text.length > 70) return void deliverSegments(entry, one.text.match(/.{1,67}/g));
  deliver(protocol.inbound(one.from, source, one.text), (again) => {
    entry.done = true;
    entry.settled = !again;
    if (again) counts.inboundAgain += 1;
  });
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
    console.log(JSON.stringify({ smsc: server.address().port, control: control.address().port }));
  });
});
