/** Formats what a node has measured of its network link. */
import { shortSize } from './size.ts';

interface MeasuredLink {
  readonly receiveBytesPerSecond: number;
  readonly sendBytesPerSecond?: number;
  readonly roundTripMs?: number;
}

/** Returns a short text for each value that has been measured. */
export function linkTexts({
  receiveBytesPerSecond,
  sendBytesPerSecond = 0,
  roundTripMs = 0,
}: MeasuredLink): string[] {
  return [
    receiveBytesPerSecond > 0 && `${shortSize(receiveBytesPerSecond)}/s down`,
    sendBytesPerSecond > 0 && `${shortSize(sendBytesPerSecond)}/s up`,
    roundTripMs > 0 && `${roundTripText(roundTripMs)} round trip`,
  ].filter((text) => text !== false);
}

export function roundTripText(ms: number): string {
  return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;
}
