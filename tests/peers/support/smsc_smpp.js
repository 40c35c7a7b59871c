// SMPP 3.4 for smsc.js, by the npm package `smpp`.
'use strict';

const smpp = require('smpp');

const COUNTRY = '86';

const idOf = (number) => number.toString(16).padStart(8, '0');

function stamp(at) {
  const two = (value) => String(value).padStart(2, '0');
  return two(at.getFullYear() % 100) + two(at.getMonth() + 1) + two(at.getDate()) + two(at.getHours()) + two(at.getMinutes());
}

function receipt(message, stat) {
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
  return pdu;
}

// ASCII text uses the default alphabet, other text UCS2.
const inbound = (from, to, text) =>
  ({ source_addr: COUNTRY + from, destination_addr: to, esm_class: 0, short_message: text, data_coding: /^[\x20-\x7e]*$/.test(text) ? 0 : 8 });

const segment = (from, to, bytes) => ({ source_addr: COUNTRY + from, destination_addr: to, esm_class: 0x40, short_message: bytes, data_coding: 8 });

function submit(smsc, session, pdu) {
  const body = pdu.short_message;
  const udh = body.udh && body.udh.find((element) => element[0] === 0);
  const message = {
    from: pdu.source_addr, to: pdu.destination_addr, text: body.message, part: udh && { reference: udh[2], of: udh[3], at: udh[4] },
    coding: pdu.data_coding, registeredDelivery: pdu.registered_delivery, reference: pdu.user_message_reference,
    validityHours: pdu.validity_period && Math.round((pdu.validity_period - Date.now()) / 3600000),
  };
  smsc.submit(message, (id) => session.send(pdu.response(id ? { message_id: id } : { command_status: smpp.ESME_RTHROTTLED })));
}

function cancel({ counts, messages, receipt: sendReceipt }, session, pdu) {
  counts.cancels += 1;
  const matching = [...messages.values()].filter((message) => message.state === 'ENROUTE' &&
    (pdu.message_id ? message.id === pdu.message_id
      : message.from === pdu.source_addr && message.to === pdu.destination_addr));
  for (const message of matching) {
    counts.cancelled += 1;
    message.state = 'DELETED';
    sendReceipt(message);
  }
  session.send(pdu.response({ command_status: matching.length ? smpp.ESME_ROK : smpp.ESME_RCANCELFAIL }));
}

function query({ counts, messages }, session, pdu) {
  counts.queries += 1;
  const message = messages.get(pdu.message_id);
  if (!message) return void session.send(pdu.response({ command_status: smpp.ESME_RINVMSGID }));
  session.send(pdu.response({ message_id: message.id, final_date: '', error_code: 0, message_state: smpp.MESSAGE_STATE[message.state] }));
}

function serve(smsc, session) {
  let isBound = false;
  const link = {
    destroy: () => session.destroy(),
    deliver: (pdu, done) => session.deliver_sm({ ...pdu }, (reply) => done(reply.command_status === smpp.ESME_ROK)),
  };
  for (const event of ['error', 'close']) session.on(event, () => smsc.logOut(link));
  session.on('bind_transceiver', (pdu) => {
    isBound = smsc.logIn(link, pdu.system_id, (password) => pdu.password === password);
    session.send(pdu.response(isBound ? { system_id: 'smsc' } : { command_status: smpp.ESME_RBINDFAIL }));
    if (!isBound) session.close();
  });
  session.on('enquire_link', (pdu) => session.send(pdu.response()));
  session.on('unbind', (pdu) => { session.send(pdu.response()); session.close(); });
  const whenBound = (handler) => (pdu) => {
    if (isBound) return void handler(smsc, session, pdu);
    smsc.violations.push('a request before the bind');
    session.send(pdu.response({ command_status: smpp.ESME_RINVBNDSTS }));
  };
  session.on('submit_sm', whenBound(submit));
  session.on('cancel_sm', whenBound(cancel));
  session.on('query_sm', whenBound(query));
}

module.exports = { idOf, receipt, inbound, segment, createServer: (smsc) => smpp.createServer({}, (session) => serve(smsc, session)) };
