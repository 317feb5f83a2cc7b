/** The port for a cluster key that the node was given, but that its cluster may not have. */
export interface NewKey {
  /** Whether the user has allowed the key with `skein key accept`. */
  isAccepted(): boolean;
  /** Records that the key is the cluster's, so that the next start does not wait. Never throws. */
  confirm(): void;
}
