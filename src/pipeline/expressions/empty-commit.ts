/**
 * The commit that stands in for the last one that passed, if that is unknown. It has no files and no
 * parents, so everything differs from it. Turborepo refuses a bare tree, and Nx an ID of zeros.
 */

const SHA1_ID = 'c216b86370e604a3f6a82af8da49232f97add3cd';
const SHA256_ID = '21aaaa0779746dbd2aa57ad1141e3930a00ce18368cfa4c618834ba7520422da';

/** @param head Any commit of the repository, which shows its hash function. */
export function emptyCommitId(head: string): string {
  return head.length === SHA256_ID.length ? SHA256_ID : SHA1_ID;
}

export function emptyCommitText(emptyTree: string): string {
  const identity = 'Skein <> 0 +0000';
  return `tree ${emptyTree}\nauthor ${identity}\ncommitter ${identity}\n\nNo commit has passed\n`;
}
