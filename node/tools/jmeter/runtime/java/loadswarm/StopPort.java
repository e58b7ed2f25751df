// Listens on the UDP port to which stoptest.sh, shutdown.sh and plug-ins such as AutoStop send their commands.

package loadswarm;

import java.io.IOException;
import java.net.*;
import org.apache.jmeter.engine.StandardJMeterEngine;
import org.apache.jmeter.util.JMeterUtils;

final class StopPort {
  private StopPort() {}

  /** Takes the first free port. As in JMeter, a first port of 1000 or less turns this off. */
  static void listen(StandardJMeterEngine engine) {
    int first = JMeterUtils.getPropDefault("jmeterengine.nongui.port", 4445);
    int last = JMeterUtils.getPropDefault("jmeterengine.nongui.maxport", 4455);
    for (int port = first; first > 1000 && port <= Math.max(first, last); port++)
      try (DatagramSocket socket = new DatagramSocket(port, InetAddress.getLoopbackAddress())) {
        for (;;) {
          DatagramPacket packet = new DatagramPacket(new byte[80], 80);
          socket.receive(packet);
          String command = new String(packet.getData(), 0, packet.getLength());
          if (command.equals("StopTestNow") || command.equals("Shutdown")) engine.stopTest(!command.equals("Shutdown"));
        }
      } catch (IOException taken) {
        // Another JMeter has this port.
      }
  }
}
