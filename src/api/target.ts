/** Turns the name of an API operation into a request. Clients load it, so it imports nothing. */

export type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

type ParamNames<Name extends string> = Name extends `${string}{${infer Param}}${infer Rest}`
  ? Param | ParamNames<Rest>
  : never;

/** The path parameters of an operation such as `POST /api/v1/runs/{run}:cancel`. */
export type PathParams<Name extends string> = { readonly [Param in ParamNames<Name>]: string };

/** Splits the name of an operation into its method and its path in OpenAPI syntax. */
export function splitName(name: string): { method: Method; path: string } {
  const [method, path] = name.split(' ') as [Method, string];
  return { method, path };
}

/**
 * Returns the method of an operation, and its path with the query. Undefined query values are
 * omitted. The parameter `path` keeps its slashes.
 */
export function targetOf(
  name: string,
  input: { readonly params?: object | undefined; readonly query?: object | undefined } = {},
): { method: Method; path: string } {
  const { method, path } = splitName(name);
  const filled = path.replaceAll(/\{(\w+)\}/g, (_all, param: string) => {
    const value = encodeURIComponent((input.params as Record<string, string>)[param]!);
    return param === 'path' ? value.replaceAll('%2F', '/') : value;
  });
  const query = Object.entries(input.query ?? {})
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => `${key}=${encodeURIComponent(String(value))}`);
  return { method, path: query.length === 0 ? filled : `${filled}?${query.join('&')}` };
}
