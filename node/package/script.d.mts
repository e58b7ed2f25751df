// The types of `loadswarm/script`. The module itself exists only in a k6 script or an Artillery processor that loadswarm runs.

/**
 * Waits for a promise without `await`, as `http.get()` waits for its response. Returns its value, or throws its error.
 * The VU's timers, handlers and async functions go on meanwhile. An Artillery processor must use `await` instead.
 */
export function blockOn<T>(promise: PromiseLike<T> | T): T;

/**
 * Wraps a listener or a callback for a package, so that it runs as code of the VU that calls `handler`. In a k6 script
 * it may then block, and waits until the VU is in an iteration and not in a blocking call of k6.
 */
export function handler<Args extends unknown[]>(fn: (...args: Args) => unknown): (...args: Args) => void;

/**
 * Calls `fn`, and times it until its promise settles. Records `calls`, `call_duration` and `call_failed` with the tag
 * `name`. The call has failed if `fn` throws or its promise rejects. The iteration waits for it.
 */
export function measure<T>(name: string, fn: () => PromiseLike<T> | T): Promise<T>;

/**
 * Within `measure`, calls `cancel` if the call is interrupted, and gives it the network for up to 2 s. The returned
 * function calls it at once.
 * @internal
 */
export function cancelWith(cancel: () => void): () => void;
