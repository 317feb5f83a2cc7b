import assert from 'node:assert/strict';
import test from 'node:test';
import { PackageHost } from '../../../sim/ports/packages.ts';
import { withoutLock } from '../../../src/core/cell/images/package-pins.ts';
import { run, type Flow } from '../../../src/runtime/flow.ts';
import { ClaimPackages } from '../../../src/runtime/pins/claim-packages.ts';
import { command } from '../../executor/harness.ts';
import { FakeContext } from '../fake-context.ts';

test('a pin without its lock is installed only if a new solve gives the same builds', () => {
  const fake = new FakeContext();
  const host = new PackageHost();
  Object.assign(fake.context.ports, { packages: host.port(fake.process) });
  const packages = new ClaimPackages(fake.context, () => () => undefined);
  const resultOf = <T>(flow: Flow<T>): T => {
    const results: T[] = [];
    run(flow, { done: (result) => void results.push(result) });
    fake.pass(1000);
    return results[0]!;
  };
  const [execution, request] = [command('tool'), { specs: ['tool'], channels: [] }];
  const whole = resultOf(packages.resolve(execution, request));
  assert.ok('id' in whole);
  const install = (pin = withoutLock(whole)) =>
    resultOf(packages.install(execution, request, pin, () => undefined));
  assert.equal(install().type, 'ready');
  host.version++;
  assert.match(JSON.stringify(install()), /"failed".*changed during a partition/);
  host.isOffline = true;
  assert.deepEqual([install().type, host.installs], ['unavailable', 1]);
  assert.equal(install(whole).type, 'ready');
});
