/** Compresses blob data with the zstd support built into Node.js. */
import zlib from 'node:zlib';
import { SAVING_MIN, type Compressor } from '../../ports/compressor.ts';
import { BLOB_PIECE_BYTES } from '../../protocol/limits.ts';

/**
 * The zstd window is as large as one transfer piece, because each piece is compressed separately.
 * This also bounds the memory for decompression.
 */
const WINDOW_LOG = Math.log2(BLOB_PIECE_BYTES);
/** The fastest standard level. The next levels take 50 % longer and save 10 % more. */
const LEVEL = 1;
/** The smallest output buffer that zlib accepts. */
const CHUNK_BYTES_MIN = 64;

export function zstdCompressor(): Compressor {
  const { ZSTD_c_compressionLevel, ZSTD_c_windowLog, ZSTD_d_windowLogMax } = zlib.constants;
  const compressing = { [ZSTD_c_compressionLevel]: LEVEL, [ZSTD_c_windowLog]: WINDOW_LOG };
  const undoing = { [ZSTD_d_windowLogMax]: WINDOW_LOG };
  return {
    compress(bytes, done) {
      const bytesMax = Math.floor(bytes.byteLength * (1 - SAVING_MIN));
      // Use one output buffer. The default would need a round trip between threads for every 16
      // KiB.
      const options = {
        chunkSize: Math.max(CHUNK_BYTES_MIN, bytesMax),
        maxOutputLength: Math.max(1, bytesMax),
        params: compressing,
      };
      // Compression fails as soon as the output exceeds `bytesMax`.
      zlib.zstdCompress(bytes, options, (error, compressed) =>
        done(error === null ? compressed : undefined),
      );
    },
    decompress(compressed, length) {
      try {
        const bytes = zlib.zstdDecompressSync(compressed, {
          chunkSize: Math.max(CHUNK_BYTES_MIN, length),
          maxOutputLength: Math.max(1, length),
          params: undoing,
        });
        return bytes.byteLength === length ? bytes : undefined;
      } catch {
        return undefined;
      }
    },
  };
}
