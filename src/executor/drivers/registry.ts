import type { NodeAction } from '../../records/actions.ts';
import { commandDriver } from './command/driver.ts';
import type { ActionOf, Driver } from './driver.ts';
import { functionDriver } from './function/driver.ts';
import { pythonDriver } from './python/driver.ts';
import { registeredDriver } from './registered/driver.ts';
import { stepsDriver } from './steps/driver.ts';

/** The driver for each kind of action. The compiler rejects a kind that has none. */
export const drivers: { readonly [Type in NodeAction['type']]: Driver<ActionOf<Type>> } = {
  run: commandDriver,
  bundle: functionDriver,
  registered: registeredDriver,
  steps: stepsDriver,
  python: pythonDriver,
};

/** Calls `create` for every driver and returns the results by kind of action. */
export function forEachDriver<T>(
  create: (driver: Driver, type: NodeAction['type']) => T,
): Readonly<Record<NodeAction['type'], T>> {
  const types = Object.keys(drivers) as NodeAction['type'][];
  const entries = types.map((type) => [type, create(drivers[type], type)]);
  return Object.fromEntries(entries) as Record<NodeAction['type'], T>;
}

/** Runs every driver's `sweep`, and returns whether all of them succeeded. Never rejects. */
export async function sweepDrivers(markPrefix: string, workDir: string): Promise<boolean> {
  const results = await Promise.allSettled(
    Object.values(drivers).map(
      async (driver) => (await driver.sweep?.(markPrefix, workDir)) ?? true,
    ),
  );
  return results.every((result) => result.status === 'fulfilled' && result.value);
}
