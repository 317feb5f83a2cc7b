/** Draws a curve that falls to the loss in the first argument, and writes it to `loss.png`. */
import { writeFileSync } from 'node:fs';
import { crc32, deflateSync } from 'node:zlib';

const WIDTH = 320;
const HEIGHT = 200;
const loss = Number(process.argv[2]);

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

function chunk(type: string, data: Buffer): Buffer {
  const body = Buffer.concat([Buffer.from(type), data]);
  return Buffer.concat([uint32(data.length), body, uint32(crc32(body))]);
}

function color(x: number, y: number): number[] {
  const below = y - HEIGHT * (1 - (loss + (3 - loss) * Math.exp((-x * loss) / 70)) / 3.2);
  if (below < 0) return y % 40 === 0 ? [230, 233, 240] : [255, 255, 255];
  return below < 3 ? [37, 99, 235] : [219, 230, 253];
}

// Each row begins with its filter type, which is 0.
const pixels: number[] = [];
for (let y = 0; y < HEIGHT; y++) {
  pixels.push(0);
  for (let x = 0; x < WIDTH; x++) pixels.push(...color(x, y));
}
writeFileSync(
  'loss.png',
  Buffer.concat([
    Buffer.from('89504e470d0a1a0a', 'hex'),
    chunk('IHDR', Buffer.concat([uint32(WIDTH), uint32(HEIGHT), Buffer.from([8, 2, 0, 0, 0])])),
    chunk('IDAT', deflateSync(Buffer.from(pixels))),
    chunk('IEND', Buffer.alloc(0)),
  ]),
);
