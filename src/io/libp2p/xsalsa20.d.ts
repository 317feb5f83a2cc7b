/** The stream cipher of @libp2p/pnet, which ships without types. */
declare module 'xsalsa20' {
  const xsalsa20: {
    (nonce: Uint8Array, key: Uint8Array): { update(bytes: Uint8Array): Uint8Array; final(): void };
    readonly SIGMA: Uint8Array;
    core_hsalsa20(subkey: Uint8Array, nonce: Uint8Array, key: Uint8Array, sigma: Uint8Array): void;
  };
  export default xsalsa20;
}
