/** PEM-encoded certificates or keys: the contents of one or more files, as strings or bytes. */
type Pem = string | Uint8Array | (string | Uint8Array)[];

/** TLS options. Use `true` if Node already trusts the servers' certificates. */
export type TlsForm =
  | true
  | {
      /** The CA certificates that are trusted to sign the servers' certificates. */
      readonly ca?: Pem;
      /** The client certificate and key, if the servers require client authentication. */
      readonly cert?: Pem;
      readonly key?: Pem;
      /** Disables host name verification of the server's certificate. */
      readonly anyName?: boolean;
    };
