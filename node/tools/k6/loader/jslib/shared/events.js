// Minimal `Event` and `EventTarget` classes, which Chai needs to load. The bundler injects them as globals.

export class Event {
  type;

  constructor(type) {
    this.type = type;
  }
}

export class EventTarget {
  #listeners = [];

  addEventListener(type, listener) {
    this.#listeners.push({ type, listener });
  }

  dispatchEvent(event) {
    for (const { type, listener } of this.#listeners) if (type === event.type) listener(event);
  }
}
