/** The platform that the header of a compiled program names. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  platformOfHeader,
  programPlatformOf,
} from '../../../src/pipeline/files/program-platform.ts';

function bytes(hex: string): Buffer {
  return Buffer.from(hex.replaceAll(' ', ''), 'hex');
}

function windowsProgram(machine: string): Buffer {
  return bytes(`4d5a ${'00'.repeat(58)} 80000000 ${'00'.repeat(64)} 50450000 ${machine}`);
}

const SLICE = '00'.repeat(16);
const PROGRAMS: readonly (readonly [platform: string, header: Buffer])[] = [
  ['linux x64', bytes('7f454c46 02010100 0000000000000000 0300 3e00')],
  ['linux arm64', bytes('7f454c46 02010103 0000000000000000 0200 b700')],
  ['linux arm', bytes('7f454c46 01010100 0000000000000000 0200 2800')],
  ['linux s390x', bytes('7f454c46 02020100 0000000000000000 0002 0016')],
  ['freebsd x64', bytes('7f454c46 02010109 0000000000000000 0200 3e00')],
  ['darwin arm64', bytes('cffaedfe 0c000001')],
  ['darwin x64', bytes('cffaedfe 07000001')],
  ['darwin x64 arm64', bytes(`cafebabe 00000002 01000007 ${SLICE} 0100000c ${SLICE}`)],
  ['win32 x64', windowsProgram('6486')],
  ['win32 arm64', windowsProgram('64aa')],
];

test('finds the platform of the running Node.js in its file', () => {
  const { os, archs } = programPlatformOf(process.execPath)!;
  assert.equal(os, process.platform);
  assert.ok(archs.includes(process.arch), archs.join());
});

test('reads ELF, Mach-O and PE headers of other platforms', () => {
  for (const [expected, header] of PROGRAMS) {
    const { os, archs } = platformOfHeader(header)!;
    assert.equal([os, ...archs].join(' '), expected);
  }
});

test('finds no platform in a truncated header', () => {
  for (const [name, header] of PROGRAMS)
    for (let length = 0; length < header.length; length++)
      assert.equal(platformOfHeader(header.subarray(0, length)), undefined, `${name}, ${length}`);
});

test('finds no platform in scripts, Java classes and programs for unknown processors', () => {
  assert.equal(programPlatformOf(import.meta.filename), undefined);
  for (const header of [
    Buffer.from('#!/bin/sh\n'),
    Buffer.from('MZ is how this text begins. '.repeat(10)),
    bytes(`cafebabe 00000034 ${'01000007'.repeat(500)}`),
    bytes('7f454c46 02010100 0000000000000000 0200 f700'),
  ])
    assert.equal(platformOfHeader(header), undefined);
});
