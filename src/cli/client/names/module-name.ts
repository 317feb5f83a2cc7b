/** Resolves the module names that only a node knows. */
import type { Client } from '../../../client/client.ts';
import { getAvailable } from '../available.ts';

/**
 * Returns the name by which the API lists a module. A name with a value in parentheses may be the
 * title of an item. Any other name is returned unchanged.
 * @throws SkeinError MODULE_NOT_FOUND
 */
export async function listedName(client: Client, run: string, name: string): Promise<string> {
  if (!name.includes(' (')) return name;
  return (
    await getAvailable(client, 'GET /api/v1/runs/{run}/modules/{module}', { run, module: name })
  ).name;
}
