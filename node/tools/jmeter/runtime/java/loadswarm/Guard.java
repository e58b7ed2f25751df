// Applies the agent's allow-list. It guards against mistakes only, because native code can bypass it.
//
// Every socket and channel asks the security manager before it connects or sends a datagram. Java 24 has no security
// manager, which leaves the proxy selector and the response cache. Sockets and URLs ask those, but channels do not.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.math.BigInteger;
import java.net.*;
import java.security.*;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.apache.jmeter.protocol.http.sampler.HTTPSamplerBase;
import org.apache.jmeter.threads.JMeterContextService;

@SuppressWarnings("removal")
public final class Guard extends ProxySelector {
  @SuppressWarnings("serial")
  static final class Refused extends SecurityException {
    Refused(String host) {
      super(host + " is not allowed by --allow-target");
    }
  }

  private record Network(byte[] address, int bits) {
    boolean contains(InetAddress other) {
      byte[] bytes = other.getAddress();
      BigInteger difference = new BigInteger(1, address).xor(new BigInteger(1, bytes));
      return bytes.length == address.length && difference.bitLength() <= 8 * bytes.length - bits;
    }
  }

  /** The hosts that were refused since the last batch of results was sent to the agent. */
  static final Set<String> REFUSED = ConcurrentHashMap.newKeySet();
  /** The hosts that `checkProxied` has allowed. */
  private static final Set<String> PROXIED = ConcurrentHashMap.newKeySet();
  /** The most hosts kept in `PROXIED`. Hosts beyond this limit are checked again for each sample. */
  private static final int MAX_REMEMBERED = 10_000;
  private static Guard installed;
  private final ProxySelector usual = ProxySelector.getDefault();
  private final List<Network> allowed = new ArrayList<>();
  private final List<Network> forbidden = new ArrayList<>();
  private final Set<String> names = new HashSet<>();
  /** All addresses that allowed host names have resolved to. A client may keep using one after DNS has changed. */
  private final Set<InetAddress> ofNames = ConcurrentHashMap.newKeySet();

  /** A security manager that checks connections and watches files. It does not otherwise restrict scripts. */
  private final class Connections extends SecurityManager {
    private final ThreadLocal<String> lookedUp = new ThreadLocal<>();

    /** Port -1 means a DNS lookup. Remember the name for error messages, because connections pass only an address. */
    @Override
    public void checkConnect(String host, int port) {
      String name = lookedUp.get();
      if (port == -1) lookedUp.set(host);
      else check(name != null && isAddressOf(name, host) ? name : host, Guard::hasOwnProxy);
    }

    private boolean isAddressOf(String name, String host) {
      List<InetAddress> addresses = resolve(host);
      return !addresses.isEmpty() && resolve(name).containsAll(addresses);
    }

    @Override
    public void checkMulticast(InetAddress address) {
      check(address.getHostAddress(), () -> false);
    }

    @Override
    public void checkRead(String file) {
      Uses.onFile(file, false);
    }

    @Override
    public void checkWrite(String file) {
      Uses.onFile(file, true);
    }

    @Override
    public void checkPermission(Permission permission) {}

    @Override
    public void checkPackageAccess(String name) {}
  }

  /**
   * Java's HTTP client asks no selector if it is given a proxy. It does ask the response cache before each request and each
   * redirect, so a cache that stores nothing can check the target where there is no security manager.
   */
  private static final class ProxiedRequests extends ResponseCache {
    @Override
    public CacheResponse get(URI uri, String method, Map<String, List<String>> headers) {
      if (hasOwnProxy()) checkProxied(hostOf(uri));
      return null;
    }

    @Override
    public CacheRequest put(URI uri, URLConnection connection) {
      return null;
    }
  }

  static void install(JsonNode policy) throws UnknownHostException {
    installed = new Guard();
    for (JsonNode entry : policy.get("forbidden")) installed.forbidden.add(networkOf(entry.asText()));
    for (JsonNode entry : policy.get("allow")) {
      String text = entry.asText();
      if (text.contains(":") || text.matches("[\\d./]+")) installed.allowed.add(networkOf(text));
      else installed.names.add(plain(text));
    }
    ProxySelector.setDefault(installed);
    try {
      // Use reflection, because `System.setSecurityManager` would print four warning lines in each run's log.
      var install = System.class.getDeclaredMethod("implSetSecurityManager", SecurityManager.class);
      install.setAccessible(true);
      Policy.setPolicy(new Policy() {
        @Override
        public boolean implies(ProtectionDomain domain, Permission permission) {
          return true;
        }
      });
      // Set a DNS cache TTL, because with a security manager Java caches lookups forever by default.
      if (Security.getProperty("networkaddress.cache.ttl") == null)
        System.getProperties().putIfAbsent("sun.net.inetaddr.ttl", "30");
      install.invoke(null, installed.new Connections());
    } catch (ReflectiveOperationException | UnsupportedOperationException removed) {
      ResponseCache.setDefault(new ProxiedRequests());
      System.out.println("WARN On this Java, the allow-list does not cover clients that use NIO, and a file that the "
          + "agents lack goes unnoticed. Use Java 17 or 21.");
    }
  }

  /** Checks the target of a request through a proxy. No guard is installed while the command inspects a plan. */
  public static void checkProxied(String host) {
    if (installed == null || PROXIED.contains(host)) return;
    installed.check(host, () -> true);
    if (PROXIED.size() < MAX_REMEMBERED) PROXIED.add(host);
  }

  @Override
  public List<Proxy> select(URI uri) {
    List<Proxy> proxies = usual.select(uri);
    check(hostOf(uri), () -> proxies.stream().anyMatch(proxy -> proxy.type() != Proxy.Type.DIRECT));
    return proxies;
  }

  /** `getHost` returns null for a host name with an underscore, so this falls back to the authority. */
  private static String hostOf(URI uri) {
    return uri.getHost() != null ? uri.getHost() : String.valueOf(uri.getAuthority()).replaceAll("^.*@|:\\d+$", "");
  }

  @Override
  public void connectFailed(URI uri, SocketAddress address, IOException error) {
    usual.connectFailed(uri, address, error);
  }

  /** A name that does not resolve here is harmless, unless a proxy would resolve it. It must then be listed. */
  private void check(String host, BooleanSupplier isProxied) {
    boolean isListed = names.contains(plain(host));
    List<InetAddress> addresses = resolve(host);
    if (isListed && ofNames.size() < MAX_REMEMBERED) ofNames.addAll(addresses);
    if (addresses.isEmpty() ? isListed || !isProxied.getAsBoolean()
                            : addresses.stream().allMatch(one -> allows(one, isListed)))
      return;
    REFUSED.add(host);
    throw new Refused(host);
  }

  /** Returns true if the running sampler names a proxy itself. Java's HTTP client then does not ask the selector. */
  private static boolean hasOwnProxy() {
    return JMeterContextService.getContext().getCurrentSampler() instanceof HTTPSamplerBase sampler
        && !sampler.getProxyHost().isEmpty();
  }

  private boolean allows(InetAddress address, boolean isListed) {
    if (forbidden.stream().anyMatch(network -> network.contains(address))) return false;
    if (isListed || allowed.stream().anyMatch(network -> network.contains(address))) return true;
    return ofNames.contains(address) || names.stream().anyMatch(name -> resolve(name).contains(address));
  }

  /** Resolves a host. Java caches DNS lookups, so this returns the same addresses that the client got. */
  private static List<InetAddress> resolve(String host) {
    try {
      return List.of(InetAddress.getAllByName(host));
    } catch (UnknownHostException unknown) {
      return List.of();
    }
  }

  private static Network networkOf(String entry) throws UnknownHostException {
    String[] parts = entry.split("/");
    byte[] address = InetAddress.getByName(parts[0]).getAddress();
    int bits = parts.length > 1 ? Integer.parseInt(parts[1]) : 8 * address.length;
    // Java reads an IPv4-mapped address as IPv4.
    return new Network(address, bits > 8 * address.length ? bits - 96 : bits);
  }

  private static String plain(String name) {
    return name.toLowerCase(Locale.ROOT).replaceAll("\\.$", "");
  }
}
