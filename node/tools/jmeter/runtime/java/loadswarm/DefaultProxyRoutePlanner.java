// Applies the allow-list to the requests that Apache HttpClient sends through a proxy. Sockets see only the proxy.
//
// JMeter has no hook between choosing a host and sending to it. This class therefore takes the place of HttpClient's
// class of the same name, because the adapter comes first on the class path. HttpClient asks it for the route of every
// such request, including redirects and embedded resources.

package org.apache.http.impl.conn;

import loadswarm.Guard;
import org.apache.http.HttpHost;
import org.apache.http.HttpRequest;
import org.apache.http.conn.SchemePortResolver;
import org.apache.http.protocol.HttpContext;

public class DefaultProxyRoutePlanner extends DefaultRoutePlanner {
  private final HttpHost proxy;

  public DefaultProxyRoutePlanner(HttpHost proxy, SchemePortResolver ports) {
    super(ports);
    this.proxy = proxy;
  }

  public DefaultProxyRoutePlanner(HttpHost proxy) {
    this(proxy, null);
  }

  @Override
  protected HttpHost determineProxy(HttpHost target, HttpRequest request, HttpContext context) {
    Guard.checkProxied(target.getHostName());
    return proxy;
  }
}
