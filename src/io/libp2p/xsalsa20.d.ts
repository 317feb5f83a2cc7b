/** The stream cipher of @libp2p/pnet, which ships without types. */
declare module 'xsalsa20' {
  export default function xsalsa20(
    nonce: Uint8Array,
    key: Uint8Array,
  ): { update(bytes: Uint8Array): Uint8Array; final(): void };
}
