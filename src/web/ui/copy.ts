/** Copies what an element says. Without TLS browsers offer no clipboard but in this old way, which also leaves the text marked. */
export function copyText(element: HTMLElement): boolean {
  getSelection()?.selectAllChildren(element);
  return document.execCommand('copy');
}
