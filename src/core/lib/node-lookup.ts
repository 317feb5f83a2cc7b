/** Resolves what a user types for a node, in the same way for every command. */

/**
 * Returns the nodes with this name or ID. If there are none, it returns those whose name or ID
 * begins with the text, or whose ID ends with it, which is the part that users see.
 */
export function nodesCalled<Node extends { readonly name: string; readonly nodeId: string }>(
  nodes: readonly Node[],
  text: string,
): Node[] {
  const exact = nodes.filter(({ name, nodeId }) => name === text || nodeId === text);
  if (exact.length > 0 || text === '') return exact;
  // A default name is the host name and the end of the ID, so `tower` does not mean `tower2-…`.
  const onHost = nodes.filter(
    ({ name, nodeId }) =>
      name.startsWith(`${text}-`) && nodeId.endsWith(name.slice(text.length + 1)),
  );
  if (onHost.length > 0) return onHost;
  return nodes.filter(
    ({ name, nodeId }) => name.startsWith(text) || nodeId.startsWith(text) || nodeId.endsWith(text),
  );
}
