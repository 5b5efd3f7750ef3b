/** Resolves at once, because no time passes within an event. */
export async function setImmediate(): Promise<void> {}

/** Also resolves at once. */
export async function setTimeout(): Promise<void> {}
