<?xml version="1.0" encoding="UTF-8"?>
<!-- JMeter's log goes to its standard output, which becomes the log of the run. -->
<Configuration status="ERROR">
  <Appenders>
    <Console name="out" target="SYSTEM_OUT"><PatternLayout pattern="%p %c{1}: %m%n%ex{3}"/></Console>
  </Appenders>
  <Loggers>
    <Root level="warn"><AppenderRef ref="out"/></Root>
    <!-- Its warnings only say that a thread was interrupted, which happens whenever one moves to another agent. -->
    <Logger name="org.apache.jmeter.threads.JMeterThread" level="error"/>
  </Loggers>
</Configuration>
