export function totalSize(files: Iterable<{ readonly size: number }>): number {
  let bytes = 0;
  for (const { size } of files) bytes += size;
  return bytes;
}
