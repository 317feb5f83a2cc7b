/** How a client that names several nodes asks for one that has the majority. */

/** The name of the header, in both the request and the response. */
export const QUORUM_HEADER = 'x-skein-quorum';

/** The value in a request that a node without the majority should refuse. */
export const QUORUM_REQUIRED = 'required';

/** The value in every response of a node without the majority to such a request. */
export const QUORUM_LOST = 'lost';
