/**
 * Nodes of all versions understand each other's mDNS packets, and packets of other services are
 * ignored.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { decode, encode } from 'dns-packet';
import * as fc from 'fast-check';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { MDNS_TEXT_BYTES_MAX } from '../../../../src/io/libp2p/limits.ts';
import {
  encodeMdnsResponse,
  decodeMdnsPacket,
} from '../../../../src/io/libp2p/discovery/mdns-packets.ts';
import { encodeMdnsQuery, serviceTag } from '../../../../src/io/libp2p/discovery/mdns-query.ts';

const tag = serviceTag('skein');
const self = nodeId('12D3KooWRdo3GLWPd6YBdr9CRAfr9vjF9wvqgiKDMnfx9b6H9k9q');
const bytes = (text: string): Uint8Array => Buffer.from(text, 'base64');

/** Packets as sent by nodes of commit 64ead81. */
const released = {
  question: bytes('AAAAAAABAAAAAAAADF9za2Vpbi1za2VpbgRfdWRwBWxvY2FsAAAMAAE='),
  answer: bytes(
    'AACEAAAAAAMAAAAADF9za2Vpbi1za2VpbgRfdWRwBWxvY2FsAAAMAAEAAAB4AFk/YWFhYWFhYWFhYWFhYWFhYWFh' +
      'YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhDF9za2Vpbi1za2VpbgRfdWRwBWxv' +
      'Y2FsAD9hYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFh' +
      'YWEMX3NrZWluLXNrZWluBF91ZHAFbG9jYWwAABAAAQAAAHgAWVhkbnNhZGRyPS9pcDQvMTI3LjAuMC4xL3RjcC85' +
      'MDAwL3AycC8xMkQzS29vV1JkbzNHTFdQZDZZQmRyOUNSQWZyOXZqRjl3dnFnaUtETW5meDliNkg5azlxP2FhYWFh' +
      'YWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYWFhYQxfc2tlaW4t' +
      'c2tlaW4EX3VkcAVsb2NhbAAAEAABAAAAeABbWmRuc2FkZHI9L2lwNC8xOTIuMTY4LjEuNS90Y3AvOTAwMC9wMnAv' +
      'MTJEM0tvb1dSZG8zR0xXUGQ2WUJkcjlDUkFmcjl2akY5d3ZxZ2lLRE1uZng5YjZIOWs5cQ==',
  ),
};

test('converts a cluster name to a valid DNS label', () => {
  assert.equal(serviceTag('skein'), '_skein-skein._udp.local');
  assert.match(serviceTag('Büro 3. Stock/'.repeat(20)), /^_skein-[a-z0-9-]{1,56}\._udp\.local$/);
});

test("parses mDNS queries and responses sent by Skein's first release", () => {
  assert.deepEqual(decodeMdnsPacket(released.question, tag, ''), { type: 'question' });
  assert.deepEqual(decodeMdnsPacket(released.answer, tag, ''), {
    type: 'answer',
    peer: self,
    addresses: ['/ip4/127.0.0.1/tcp/9000', '/ip4/192.168.1.5/tcp/9000'].map(
      (address) => `${address}/p2p/${self}`,
    ),
  });
});

test("sends mDNS queries and TXT records that are compatible with Skein's first release", () => {
  assert.deepEqual(Buffer.from(encodeMdnsQuery(tag)), Buffer.from(released.question));
  const address = `/ip4/192.168.1.5/tcp/9000/p2p/${self}`;
  const { type, answers } = decode(Buffer.from(encodeMdnsResponse(tag, self, [address])));
  assert.equal(type, 'response');
  assert.deepEqual(
    answers?.map((record) => [
      record.type,
      record.name,
      record.type === 'PTR'
        ? record.data
        : record.type === 'TXT'
          ? [record.data].flat().join()
          : '',
    ]),
    [
      ['PTR', tag, `${self}.${tag}`],
      ['TXT', `${self}.${tag}`, `dnsaddr=${address}`],
    ],
  );
});

test('scopes a link-local address to the interface that received it', () => {
  const addresses = ['/ip6/fe80::1/tcp/9000', '/ip6/fd00::1/tcp/9000'].map(
    (address) => `${address}/p2p/${self}`,
  );
  assert.deepEqual(decodeMdnsPacket(encodeMdnsResponse(tag, self, addresses), tag, 'eth0'), {
    type: 'answer',
    peer: self,
    addresses: [`/ip6zone/eth0${addresses[0]}`, addresses[1]],
  });
});

test('mDNS announces as many addresses as fit in one packet', () => {
  const addresses = Array.from(
    { length: 500 },
    (_, i) => `/ip4/10.0.${i >> 8}.${i & 255}/tcp/9000/p2p/${self}`,
  );
  const packet = encodeMdnsResponse(tag, self, addresses);
  assert.ok(packet.byteLength < 1280, `${packet.byteLength} bytes`);
  const said = decodeMdnsPacket(packet, tag, '');
  assert.ok(said?.type === 'answer' && said.addresses.length > MDNS_TEXT_BYTES_MAX / 120);
  assert.deepEqual(said.addresses, addresses.slice(0, said.addresses.length));
});

test('ignores malformed and unrelated mDNS packets', () => {
  const printer = '_ipp._tcp.local';
  const name = `x.${tag}`;
  const ptr = { type: 'PTR', name: tag, data: name } as const;
  const text = (data: string): Uint8Array =>
    encode({ type: 'response', answers: [ptr, { type: 'TXT', name, data }] });
  for (const packet of [
    new Uint8Array(0),
    released.answer.slice(0, 100),
    encode({ type: 'query', questions: [{ name: printer, type: 'PTR' }] }),
    encode({ type: 'response', answers: [{ type: 'PTR', name: printer, data: `a.${printer}` }] }),
    encode({ type: 'response', answers: [ptr] }),
    text('dnsaddr='),
    text('dnsaddr=/ip4/10.0.0.1/tcp/9000'),
    text('dnsaddr=/ip4/10.0.0.1/tcp/9000/p2p/nobody'),
  ])
    assert.equal(decodeMdnsPacket(packet, tag, ''), undefined);
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (junk) => {
      assert.equal(decodeMdnsPacket(junk, tag, ''), undefined);
    }),
  );
});
