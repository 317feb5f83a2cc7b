/** Lets clients of `node:http` use the routes of connect.ts. */
import { Agent, type ClientRequest } from 'node:http';
import { Agent as SecureAgent } from 'node:https';
import type { Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions, type SecureContextOptions } from 'node:tls';
import {
  connectByAnyRoute,
  openRoute,
  proxyHeaders,
  type Route,
  type RouteOptions,
} from './connect.ts';
import { isSecure, proxyFor, proxyVariableOf } from './settings.ts';

export interface RoutedAgent {
  /** It is undefined if no proxy is set, so that the client uses its default. */
  readonly agent: Agent | undefined;
  readonly route: Route;
  /** Text to append to an error: ` through the proxy …`, or '' for a direct connection. */
  readonly via: string;
}

/** Node.js calls this method before it writes a request's head. Its type declarations omit it. */
interface RequestHook {
  addRequest(request: ClientRequest, options: unknown): void;
}

/**
 * Returns an agent for one request and its retries. It may hold a connection, so use it at once.
 * @throws The errors of `connectByAnyRoute`
 */
export async function agentFor(
  target: URL,
  options: RouteOptions & { readonly tls?: SecureContextOptions },
): Promise<RoutedAgent> {
  if (proxyVariableOf(target) === undefined) return { agent: undefined, route: 'direct', via: '' };
  const agent = isSecure(target) ? new SecureAgent(options.tls) : new Agent();
  const proxy = proxyFor(target);
  if (proxy === undefined) return { agent, route: 'direct', via: '' };
  const { socket: first, route } = await connectByAnyRoute(target, proxy, options);
  const unused = [first];
  const open = async (settings: ConnectionOptions): Promise<Socket> => {
    const socket = unused.pop() ?? (await openRoute(route, target, proxy));
    return isSecure(target) ? connectTls({ ...settings, socket }) : socket;
  };
  Object.assign(agent, {
    createConnection(settings: ConnectionOptions, done: (error: unknown, socket?: Socket) => void) {
      open(settings).then((socket) => done(null, socket), done);
    },
  });
  if (route === 'forward') forwardRequests(agent as Agent & RequestHook, target, proxy.url!);
  return { agent, route, via: route === 'direct' ? '' : ` through ${proxy.shown}` };
}

function forwardRequests(agent: RequestHook, target: URL, proxy: URL): void {
  const add = agent.addRequest.bind(agent);
  agent.addRequest = (request, options) => {
    request.path = target.origin + request.path;
    for (const [name, value] of Object.entries(proxyHeaders(proxy))) request.setHeader(name, value);
    add(request, options);
  };
}

/** Whether a status may be the proxy's own, in which case the server has not refused the request. */
export function mayBeFromProxy(route: Route, status: number): boolean {
  return route === 'forward' && ([401, 403, 407].includes(status) || status >= 500);
}
