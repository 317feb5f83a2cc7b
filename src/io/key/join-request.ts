/** Identifies the cluster whose invitation `skein join` has saved. It contains no secret. */
export interface JoinRequest {
  /** The fingerprint of the cluster key. */
  readonly fingerprint: string;
  readonly clusterName: string;
  /** The timing profile. */
  readonly profile: string;
  /** The addresses at which a node of the cluster responded. */
  readonly addresses: string[];
  /** The IDs of those nodes. */
  readonly inviters: string[];
}
