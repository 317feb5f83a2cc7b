/**
 * Copies an element's text and leaves it selected. It uses `execCommand` because the Clipboard API
 * is unavailable without HTTPS.
 */
export function copyText(element: HTMLElement): boolean {
  getSelection()?.selectAllChildren(element);
  return document.execCommand('copy');
}
