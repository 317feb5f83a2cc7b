/** No route led to a server. The message names the proxy, but not its credentials or the server. */
export class ProxyError extends Error {}
