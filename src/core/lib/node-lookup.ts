/** Resolves what a user types for a node. */

interface NamedNode {
  readonly name: string;
  readonly nodeId: string;
}

/** Returns the nodes with this name or ID, or else those whose default name has this host name. */
export function nodesNamed<Node extends NamedNode>(nodes: readonly Node[], text: string): Node[] {
  const exact = nodes.filter(({ name, nodeId }) => name === text || nodeId === text);
  if (exact.length > 0 || text === '') return exact;
  // A default name is the host name and the end of the ID, so `tower` does not mean `tower2-…`.
  return nodes.filter(
    ({ name, nodeId }) =>
      name.startsWith(`${text}-`) && nodeId.endsWith(name.slice(text.length + 1)),
  );
}

/**
 * Returns `nodesNamed`. If there are none, it returns the nodes whose name or ID begins with the
 * text, or whose ID ends with it, which is the part that users see.
 */
export function nodesMatching<Node extends NamedNode>(
  nodes: readonly Node[],
  text: string,
): Node[] {
  const named = nodesNamed(nodes, text);
  if (named.length > 0 || text === '') return named;
  return nodes.filter(
    ({ name, nodeId }) => name.startsWith(text) || nodeId.startsWith(text) || nodeId.endsWith(text),
  );
}
