/** The port that encrypts text with the cluster key, so that it can be stored in the log. */
export interface Sealer {
  /** The fingerprint of the key that `seal` uses. A key rotation changes it. */
  keyId(): string;
  /** The fingerprints of the keys that this node used before. They only decrypt. */
  earlierKeyIds(): readonly string[];
  /**
   * Encrypts and authenticates `text` with the current key.
   * @param label Says what the text is for. It is not stored, and `open` needs the same label.
   * @returns ASCII text without dots.
   */
  seal(text: string, label: string): string;
  /** Returns undefined if this node lacks the key, or if the ciphertext or the label is wrong. */
  open(ciphertext: string, label: string, keyId: string): string | undefined;
}
