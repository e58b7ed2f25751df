// Provides as much of the DOM's events as Chai needs to load. The bundler puts them in place of the global names.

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
