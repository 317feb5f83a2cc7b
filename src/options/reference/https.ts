/** The details that the generated reference gives on the options for HTTPS. */

export const tlsCertReference: readonly string[] = [
  "Both files are in PEM format. The certificate file has the server's certificate first, followed by any intermediates. The key must not have a passphrase. The node accepts the certificate's DNS names in the Host header; for a wildcard, or a name that is added while the node runs, use `--http-allow-host`.",
  'The command line needs no pin if a public authority issued the certificate. For a private authority, set `NODE_EXTRA_CA_CERTS` to its certificate file.',
  [
    '| Situation | What the node does |',
    '|---|---|',
    '| At startup, a file is unreadable or invalid, or the key does not match | Exits with code 2 and names the file |',
    '| The files are replaced | Uses them from the next HTTPS connection, and logs `tls-reloaded` with the new fingerprint |',
    '| The replaced files are invalid | Keeps the previous certificate, and logs a `tls-certificate` warning |',
    '| The certificate has expired when it is read | Serves it, and logs a `tls-certificate` warning |',
  ].join('\n'),
  'A login over HTTPS sets a `Secure` cookie, which browsers never send over plain HTTP. With a certificate, the links from `skein open --print` use HTTPS for every address except loopback.',
];

export const tlsSelfSignedReference: readonly string[] = [
  "The first start writes `tls.crt` and `tls.key` to the data directory, and later starts reuse them. The node prints its HTTPS address and the certificate's SHA-256 fingerprint. In a JSON log, they are `httpsUrl` and `tlsFingerprint` of the `node-started` event.",
  'The certificate is valid for 30 years. It lists the host name, `--name`, each `--http-allow-host`, `localhost`, and the addresses that the host had at the first start. To issue a new one, which has a new fingerprint, delete both files and restart the node.',
  'Give the fingerprint to a command with `--tls-fingerprint` or `SKEIN_TLS_FINGERPRINT`. Each node has its own certificate, so for several nodes, repeat the option or separate the fingerprints in the variable with commas.',
  "With a pin, the command line sends nothing until the certificate matches, and refuses `http://` addresses. It ignores the certificate's issuer, names and expiry. Connections to a local node's Unix socket are not affected.",
  'Other clients need a copy of `tls.crt`:',
  [
    '| Client | How to trust the certificate |',
    '|---|---|',
    '| curl | `curl --cacert tls.crt https://192.168.1.5:8080/livez` |',
    '| Python | `ssl.create_default_context(cafile="tls.crt")` |',
    '| Node.js | `NODE_EXTRA_CA_CERTS=tls.crt` |',
    "| A browser | Compare the SHA-256 fingerprint on the warning page with the node's, then accept it |",
  ].join('\n'),
  '`openssl x509 -in tls.crt -noout -fingerprint -sha256` prints the fingerprint of a file.',
  'If a certificate is not trusted or does not match, the command tries the next address, and exits with 3 if none works. A mismatch means that the certificate was replaced or another server is answering, so check on the node before you change the pin.',
];
