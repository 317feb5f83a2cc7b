/** The ports that evaluate the names of an execution's container images and packages. */
import type { Execution } from './executor.ts';
import type { PackageRequest } from './packages.ts';

export interface ImageName {
  /** The name after its expressions are evaluated. It is the key in `Execution.images`. */
  readonly written: string;
  /** The full name, which is the same for all spellings of one tag. */
  readonly name: string;
}

/**
 * Returns the images of a module and of its services.
 * @throws Error if a name cannot be evaluated or is not valid.
 */
export type EvaluateImageNames = (execution: Execution) => readonly ImageName[];

/**
 * Returns the request of a module that has `packages`.
 * @throws Error if a package cannot be evaluated or is not valid.
 */
export type EvaluatePackages = (execution: Execution) => PackageRequest;
