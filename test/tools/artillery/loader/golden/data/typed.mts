interface Context {
  vars: Record<string, unknown>;
}

export default {
  choose(context: Context, _events: unknown, done: () => void): void {
    context.vars["size"] = "large" as const;
    done();
  },
};
