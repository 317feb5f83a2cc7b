/** Tests what a `TerminalOutput` writes to its stream. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import test from 'node:test';
import * as fc from 'fast-check';
import { logObserver } from '../../src/io/metrics/log-observer.ts';
import { TerminalOutput } from '../../src/terminal/output.ts';
import { styled } from '../../src/terminal/sanitize.ts';

function onTerminal(use: (output: TerminalOutput) => void): string {
  const stream = Object.assign(new PassThrough(), { isTTY: true });
  use(new TerminalOutput(stream));
  return String(stream.read() ?? '');
}

function logged(chunks: readonly Buffer[], isAllowed: boolean): string {
  return onTerminal((output) => {
    const writer = output.logWriter({ colours: isAllowed, redraw: isAllowed });
    for (const chunk of chunks) writer.write(chunk);
    writer.end();
  });
}

test("terminal output keeps Skein's own colours, but strips escape sequences from other text", () => {
  const text = `${styled('red', 'a\u001b[39mb')} \u001b[31mc \u001b]never ends\nd`;
  assert.equal(
    onTerminal((output) => output.write(text)),
    '\u001b[31mab\u001b[39m c never ends\nd',
  );
});

test('control characters are removed from terminal output regardless of how the text is split', () => {
  const fragment = fc.constantFrom(
    ...'\u001b[]P\\01;m\u0007\u009b\u009c\u009d\r\n\u202e\u200fü'.split(''),
  );
  fc.assert(
    fc.property(fc.array(fragment, { size: 'medium' }), (fragments) => {
      const written = onTerminal((output) => output.write(fragments.join('')));
      const log = logged(
        fragments.map((each) => Buffer.from(each)),
        false,
      );
      assert.doesNotMatch(written + log, /[^\P{Cc}\n]|\p{Bidi_Control}/u);
    }),
  );
});

test("a module's colours and progress bar are preserved regardless of how its output is split", () => {
  const bytes = Buffer.from(
    '1%\r\u001b[K\u001b[32mü\u001b]0;title\u001b\\\u001b[2A\u009b2J\u202e!',
  );
  for (let at = 0; at <= bytes.length; at++)
    assert.equal(
      logged([bytes.subarray(0, at), bytes.subarray(at)], true),
      '1%\r\u001b[K\u001b[32mü!\u001b[0m',
      `split at ${at}`,
    );
});

test("a node's text and JSON logs are sanitised so that entries cannot be forged", () => {
  const message = 'a\u001b[2J\u009b2J\u202e\r\nforged';
  const log = (format: 'json' | 'pretty'): string =>
    onTerminal((output) =>
      logObserver({ level: 'info', format, output }).notify({
        level: 'info',
        event: 'e',
        message,
        data: { name: 'b\u009d0;title\u009c' },
      }),
    );
  assert.match(log('pretty'), /^\S+ INFO {2}a\n {2}forged name=b\n$/);
  assert.match(log('json'), /^[ -~]+\n$/);
  assert.partialDeepStrictEqual(JSON.parse(log('json')), { msg: message });
});
