/** How the supervisor divides the output of a process among the calls that it has sent ahead. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { SentCalls } from '../../../../src/executor/drivers/function/streams/sent-calls.ts';
import { PipePool } from '../../../../src/executor/process/output-pipe.ts';
import { temporaryFolder } from '../../harness.ts';

const skip = process.platform === 'win32' && 'needs named pipes';

test('output is divided at the separators, wherever a read ends', { skip }, (t) => {
  let seen = '';
  const calls = new SentCalls<string>(new PipePool(temporaryFolder(t)), '', {
    output: (bytes) => void (seen += Buffer.from(bytes).toString()),
    separated: (call) => void (seen += `<${call}>`),
  });
  t.after(() => calls.close());
  const { separator } = calls.head;
  const output = Buffer.from(`one\0${separator}${separator}${separator.slice(0, 5)}!${separator}`);
  for (let cut = 0; cut <= output.length; cut++) {
    seen = '';
    calls.add(['a', 'b', 'c']);
    calls.read(output.subarray(0, cut));
    calls.read(output.subarray(cut));
    assert.equal(seen, `one\0<a><b>${separator.slice(0, 5)}!<c>`);
  }
});
