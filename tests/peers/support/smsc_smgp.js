// SMGP 3.0.3 for smsc.js. No registry that the tests use has an SMGP library, so this codec is written from the specification. It
// shares no code with MPSS, and records every request that breaks a rule of the protocol.
'use strict';

const crypto = require('crypto');
const net = require('net');

const [LOGIN, SUBMIT, DELIVER, ACTIVE_TEST, EXIT, RESPONSE] = [1, 2, 3, 4, 6, 0x80000000];
const [TP_UDHI, PK_TOTAL, PK_NUMBER, MSG_SRC] = [2, 9, 10, 16];
const [ASCII, UCS2, GB18030] = [0, 8, 15];
const [BUSY, WRONG_AUTHENTICATOR] = [1, 21];

const md5 = (...parts) => crypto.createHash('md5').update(Buffer.concat(parts.map((part) => Buffer.from(part)))).digest();
const padded = (text, width) => Buffer.from(text.padEnd(width, '\0'), 'latin1');
const integer = (value) => Buffer.from(value.toString(16).padStart(8, '0'), 'hex');

// The time in China as YYYYMMDDhhmmss.
const stamp = (at) => new Date(at.getTime() + 8 * 3600000).toISOString().replace(/\D/g, '').slice(0, 14);

// Twenty BCD digits: the gateway, a time and a sequence number. The bytes include zeros and spaces.
const idOf = (number) => `02006103201000${String(number % 1e6).padStart(6, '0')}`;

const decoders = { [UCS2]: new TextDecoder('utf-16be', { fatal: true }), [GB18030]: new TextDecoder('gb18030', { fatal: true }) };

// Node.js only decodes GB18030, so its two-byte codes are inverted here.
const codes = new Map();
for (let high = 0x81; high <= 0xfe; high += 1) {
  for (let low = 0x40; low <= 0xfe; low += 1) {
    if (low !== 0x7f) codes.set(decoders[GB18030].decode(Buffer.from([high, low])), [high, low]);
  }
}
const gb18030 = (text) => Buffer.from([...text].flatMap((character) => (character < '\x80' ? character.charCodeAt(0) : codes.get(character))));

// Splits `body` into fields of the given widths, followed by the rest.
function fields(body, ...widths) {
  let at = 0;
  const found = widths.map((width) => body.subarray(at, (at += width)));
  if (at > body.length) throw new Error('a truncated PDU');
  return [...found, body.subarray(at)];
}

const textOf = (field) => field.toString('latin1').replace(/\0+$/, '');

function demand(condition, rule) {
  if (!condition) throw new Error(rule);
}

function parseSubmit(body) {
  const [type, needsReport, priority, service, fee, format, validTime, atTime, from, charged, count, to, length, rest] =
    fields(body, 1, 1, 1, 10, 14, 1, 17, 17, 21, 21, 1, 21, 1);
  const [content, , options] = fields(rest, length[0], 8);
  const parameters = {};
  for (let tail = options, value; tail.length;) {
    const tag = tail.readUInt16BE(0);
    [, value, tail] = fields(tail, 4, tail.readUInt16BE(2));
    parameters[tag] = value;
  }
  demand(type[0] === 6 && priority[0] <= 3 && count[0] === 1 && !textOf(atTime), 'not an immediate message to one subscriber');
  demand(/^0{14}$/.test(textOf(fee)) && !textOf(charged), 'a message that is not free');
  demand(textOf(service) === 'MPSS' && String(parameters[MSG_SRC]) === '12345678', 'a wrong ServiceID or MsgSrc');
  demand(/^1\d{10}$/.test(textOf(to)) && content.length <= 140, 'a wrong DestTermID or MsgLength');
  let part;
  if (parameters[TP_UDHI]?.[0]) {
    demand(format[0] === UCS2 && content.subarray(0, 3).toString('hex') === '050003', 'a segment that is not UCS2 with a header');
    part = { reference: content[3], of: content[4], at: content[5] };
  }
  demand(parameters[PK_TOTAL]?.[0] === part?.of && parameters[PK_NUMBER]?.[0] === part?.at, 'PkTotal or PkNumber differs from the header');
  const [, days, hours] = /^0000(\d\d)(\d\d)\d{4}000R$/.exec(textOf(validTime));
  return {
    from: textOf(from), to: textOf(to), text: decoders[format[0]].decode(content.subarray(part ? 6 : 0)), part, coding: format[0],
    registeredDelivery: needsReport[0], validityHours: 24 * Number(days) + Number(hours),
  };
}

let deliveries = 500000;

// Returns the body of a Deliver.
function delivery(isReport, format, from, to, content, parameters = []) {
  deliveries += 1;
  return Buffer.concat([
    Buffer.from(idOf(deliveries), 'hex'), Buffer.from([isReport, format]), padded(stamp(new Date()), 14), padded(from, 21), padded(to, 21),
    Buffer.from([content.length]), content, Buffer.alloc(8), Buffer.from(parameters),
  ]);
}

function receipt(message, stat) {
  const rest = ` sub:001 dlvrd:001 Submit date:${stamp(message.at).slice(2, 12)} done date:${stamp(new Date()).slice(2, 12)} ` +
    `stat:${stat} err:${message.error || '000'} Text:`;
  const quotation = Buffer.concat([gb18030(message.text.slice(0, 6))], 20);
  return delivery(1, ASCII, message.to, message.from, Buffer.concat([Buffer.from('id:'), Buffer.from(message.id, 'hex'), Buffer.from(rest), quotation]));
}

const inbound = (from, to, text) => delivery(0, /^[\x20-\x7e]*$/.test(text) ? ASCII : GB18030, from, to, gb18030(text));

const segment = (from, to, bytes, of, at) =>
  delivery(0, UCS2, from, to, bytes, [0, TP_UDHI, 0, 1, 1, 0, PK_TOTAL, 0, 1, of, 0, PK_NUMBER, 0, 1, at]);

function serve(smsc, socket) {
  let [received, lastSequence, isBound] = [Buffer.alloc(0), 0, false];
  const pending = new Map();
  const send = (command, sequence, ...parts) => {
    const body = Buffer.concat(parts);
    if (!socket.writable) return false;
    socket.write(Buffer.concat([integer(12 + body.length), integer(command), integer(sequence), body]));
    return true;
  };
  const session = {
    destroy: () => socket.destroy(),
    deliver(body, done) {
      lastSequence += 1;
      pending.set(lastSequence, { id: body.subarray(0, 10), done });
      return send(DELIVER, lastSequence, body);
    },
  };

  function handle(command, sequence, body) {
    const reply = (...parts) => send(command + RESPONSE, sequence, ...parts);
    demand(isBound === (command !== LOGIN), 'not exactly one Login before other requests');
    if (command === LOGIN) {
      const [client, authenticator, mode, timestamp, version, rest] = fields(body, 8, 16, 1, 4, 1);
      demand(mode[0] === 2 && version[0] === 0x30 && !rest.length, 'a wrong LoginMode or ClientVersion');
      const time = String(timestamp.readUInt32BE(0)).padStart(10, '0');
      isBound = smsc.logIn(session, textOf(client), (secret) => authenticator.equals(md5(textOf(client), Buffer.alloc(7), secret, time)));
      if (isBound) reply(integer(0), md5(integer(0), authenticator, smsc.password), Buffer.from([0x30]));
      else reply(integer(WRONG_AUTHENTICATOR), Buffer.alloc(16), Buffer.from([0x30]));
    } else if (command === SUBMIT) {
      smsc.submit(parseSubmit(body), (id) => reply(id ? Buffer.from(id, 'hex') : Buffer.alloc(10), integer(id ? 0 : BUSY)));
    } else if (command === DELIVER + RESPONSE) {
      const request = pending.get(sequence);
      demand(pending.delete(sequence) && body.length === 14 && request.id.equals(body.subarray(0, 10)), 'a response to no Deliver');
      request.done(body.readUInt32BE(10) === 0);
    } else {
      demand([ACTIVE_TEST, EXIT].includes(command) && !body.length, `an unexpected RequestID ${command}`);
      reply();
    }
    if (command === EXIT || !isBound) socket.end();
  }

  socket.setNoDelay(true);
  for (const event of ['error', 'close']) socket.on(event, () => smsc.logOut(session));
  socket.on('data', (chunk) => {
    received = Buffer.concat([received, chunk]);
    try {
      while (received.length >= 12 && received.length >= received.readUInt32BE(0)) {
        demand(received.readUInt32BE(0) >= 12, 'a wrong PacketLength');
        const [, command, sequence, body, rest] = fields(received, 4, 4, 4, received.readUInt32BE(0) - 12);
        received = rest;
        handle(command.readUInt32BE(0), sequence.readUInt32BE(0), body);
      }
    } catch (error) {
      smsc.violations.push(error.message);
      socket.destroy();
    }
  });
}

module.exports = { idOf, receipt, inbound, segment, createServer: (smsc) => net.createServer((socket) => serve(smsc, socket)) };
