/** The API for the cluster's receivers of notifications. No reply contains a complete address. */
import type { SendResult } from '../../ports/notifier.ts';
import type { EventName, NotifyFormat } from '../../records/automation/notifications.ts';
import type { WriteOptions } from './requests.ts';

export interface NewReceiver {
  readonly name: string;
  readonly url: string;
  readonly format: NotifyFormat;
  readonly on: readonly EventName[];
  /** Restricts the events of runs to the pipeline with this name. */
  readonly pipeline?: string;
  /** Who adds the receiver. */
  readonly by?: string;
}

/** The latest delivery to a receiver did not succeed. */
export interface DeliveryProblem {
  /** The receiver's name, or '' if a pipeline lists it. */
  readonly receiver: string;
  /** The pipeline that lists the receiver, or ''. */
  readonly pipeline: string;
  /** The scheme and host of the address. */
  readonly address: string;
  readonly state: 'retrying' | 'failed';
  readonly error: string;
  /** When deliveries began to fail, in Unix milliseconds. */
  readonly since: number;
  /** The number of notifications that were given up. */
  readonly failed: number;
  /** The number of notifications that were dropped because the outbox was full. */
  readonly dropped: number;
  /** The name of the trigger, if the receiver is the forge that gets its commit statuses. */
  readonly trigger?: string;
}

export interface ReceiverView {
  readonly name: string;
  /** Distinguishes receivers that were added under one name on both sides of a partition. */
  readonly id: string;
  /** The scheme and host of the address. */
  readonly address: string;
  readonly format: NotifyFormat;
  readonly on: readonly EventName[];
  /** The pipeline that the receiver is restricted to, or ''. */
  readonly pipeline: string;
  readonly by: string;
  /** When the receiver was added, in Unix milliseconds. */
  readonly createdAt: number;
  /** The number of notifications that have not been delivered yet. */
  readonly pending: number;
  readonly problem: DeliveryProblem | null;
}

export interface NotificationsApi {
  /** Adds a receiver, or updates the one with this name. */
  add(receiver: NewReceiver, options?: WriteOptions): Promise<ReceiverView>;
  /** Lists the receivers, sorted by name. */
  list(): Promise<ReceiverView[]>;
  /**
   * Removes the receivers with this name, and their undelivered notifications. Given the name of a
   * pipeline instead, it dismisses the delivery problems of the receivers that the pipeline lists.
   * @throws SkeinError REQUEST_INVALID with status 404
   */
  remove(name: string, options?: WriteOptions): Promise<void>;
  /**
   * Makes one attempt to send a test notification from this node. A success clears the receiver's
   * delivery problem.
   * @throws SkeinError REQUEST_INVALID with status 404
   */
  test(name: string): Promise<SendResult>;
}
