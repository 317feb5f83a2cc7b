/** Appends the times of each top-level test and failed subtest to the file that `TEST_TIMES` names. See times.ts. */
import { appendFileSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach } from 'node:test';
import { isMainThread } from 'node:worker_threads';

/** Returns the CPU time of this process. On Linux it includes the child processes that have exited. */
function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const own = (user + system) / 1e6;
  if (process.platform !== 'linux') return own;
  // The command name ends with a parenthesis. Fields 16 and 17 hold the children's times, in ticks of 10 ms.
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
  return own + (Number(fields[13]) + Number(fields[14])) / 100;
}

/** This is read once, because some tests replace `process.env`. */
const target = process.env['TEST_TIMES']!;
let previous = { cpu: 0, elapsed: 0 };

// Workers and forked processes inherit `--import`, but run no tests.
if (isMainThread && /test[\\/]unit\.ts$|\.(?:test|e2e|group)\.ts$/.test(process.argv[1] ?? ''))
  afterEach((t) => {
    const hasFailed = 'passed' in t && !t.passed;
    if (!('fullName' in t) || (t.fullName !== t.name && !hasFailed)) return;
    const now = { cpu: cpuSeconds(), elapsed: process.uptime() };
    const times = [now.cpu - previous.cpu, now.elapsed - previous.elapsed];
    const fields = [...times.map((time) => time.toFixed(2)), path.relative('.', t.filePath ?? '')];
    const outcome = hasFailed ? ['FAILED'] : [];
    appendFileSync(target, `${[...fields, t.name, ...outcome].join('\t')}\n`);
    previous = now;
  });
